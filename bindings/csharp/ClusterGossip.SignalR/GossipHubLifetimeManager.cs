using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ClusterGossip.SignalR;

/// <summary>Applies a hub's operations to the local clients and to the other servers.</summary>
internal sealed class GossipHubLifetimeManager<THub> : HubLifetimeManager<THub>, IDisposable
    where THub : Hub
{
    private readonly LocalClients clients = new();
    private readonly ILogger logger;
    private readonly HubProtocols protocols;
    private readonly Backplane backplane;
    private readonly ClientResults results;

    public GossipHubLifetimeManager(BackplaneNode node, IHubProtocolResolver resolver,
        IOptions<HubOptions> allHubs, IOptions<HubOptions<THub>> thisHub, ILoggerFactory loggers)
    {
        logger = loggers.CreateLogger("ClusterGossip.SignalR");
        protocols = new HubProtocols(
            resolver, thisHub.Value.SupportedProtocols ?? allHubs.Value.SupportedProtocols);
        // Unlike FullName, this has no assembly versions, which differ during a rollout.
        backplane = new Backplane(node.Node, $"signalr/{typeof(THub)}", logger);
        results = new ClientResults(backplane, protocols, logger);
        backplane.SetHandlers(Handle, results.Abandon);
        node.Serving.Register(() => _ = backplane.WaitListeningAsync());
    }

    public override async Task OnConnectedAsync(HubConnectionContext connection)
    {
        // The client already has its handshake response, so it may expect messages from now on.
        clients.Add(new LocalClient(connection, logger));
        await backplane.WaitListeningAsync().ConfigureAwait(false);
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        clients.Remove(connection.ConnectionId);
        return Task.CompletedTask;
    }

    public override Task SendAllAsync(string methodName, object?[] args,
        CancellationToken cancellationToken = default) =>
        SendAsync(To(Command.SendAll, []), methodName, args, cancellationToken);

    public override Task SendAllExceptAsync(string methodName, object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default) => SendAsync(
            To(Command.SendAll, [], excludedConnectionIds), methodName, args, cancellationToken);

    public override Task SendConnectionAsync(string connectionId, string methodName,
        object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        return clients.Find(connectionId)?.Connection is HubConnectionContext local
            ? local.WriteAsync(new InvocationMessage(methodName, args), cancellationToken).AsTask()
            : SendConnectionsAsync([connectionId], methodName, args, cancellationToken);
    }

    public override Task SendConnectionsAsync(IReadOnlyList<string> connectionIds,
        string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(To(Command.SendConnections, connectionIds), methodName, args, cancellationToken);

    public override Task SendGroupAsync(string groupName, string methodName, object?[] args,
        CancellationToken cancellationToken = default) =>
        SendGroupExceptAsync(groupName, methodName, args, [], cancellationToken);

    public override Task SendGroupExceptAsync(string groupName, string methodName, object?[] args,
        IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(groupName);
        Envelope envelope = To(Command.SendGroups, [groupName], excludedConnectionIds);
        return SendAsync(envelope, methodName, args, cancellationToken);
    }

    public override Task SendGroupsAsync(IReadOnlyList<string> groupNames, string methodName,
        object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(To(Command.SendGroups, groupNames), methodName, args, cancellationToken);

    public override Task SendUserAsync(string userId, string methodName, object?[] args,
        CancellationToken cancellationToken = default) =>
        SendUsersAsync([userId], methodName, args, cancellationToken);

    public override Task SendUsersAsync(IReadOnlyList<string> userIds, string methodName,
        object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(To(Command.SendUsers, userIds), methodName, args, cancellationToken);

    public override Task AddToGroupAsync(string connectionId, string groupName,
        CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(Command.AddToGroup, connectionId, groupName, cancellationToken);

    public override Task RemoveFromGroupAsync(string connectionId, string groupName,
        CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(Command.RemoveFromGroup, connectionId, groupName, cancellationToken);

    public override Task<T> InvokeConnectionAsync<T>(string connectionId, string methodName,
        object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        var message = new InvocationMessage(Guid.NewGuid().ToString("N"), methodName, args);
        HubConnectionContext? local = clients.Find(connectionId)?.Connection;
        return results.InvokeAsync<T>(connectionId, local, message, cancellationToken);
    }

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        results.CompleteFromClient(connectionId, result);
        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type)
    {
        type = results.ReturnType(invocationId);
        return type != null;
    }

    public void Dispose()
    {
        backplane.Dispose();
        results.Abandon(null);
    }

    // A null name, such as an anonymous user's identifier, addresses nobody.
    private static Envelope To(
        Command command, IReadOnlyList<string> targets, IReadOnlyList<string>? excluded = null) =>
        new(command)
        {
            Targets = [.. targets.OfType<string>()],
            ExcludedConnections = [.. (excluded ?? []).OfType<string>()],
        };

    private Task SendAsync(Envelope to, string method, object?[] args, CancellationToken token)
    {
        var payloads = protocols.Serialize(new InvocationMessage(method, args));
        Envelope envelope = to with { Payloads = payloads };
        Task sent = backplane.SendAsync(envelope, null, token);
        if (!sent.IsFaulted && !sent.IsCanceled)
        {
            clients.Deliver(envelope);
        }
        return sent;
    }

    private Task ChangeGroupAsync(
        Command command, string connectionId, string groupName, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        var envelope = new Envelope(command) { Targets = [connectionId], Subject = groupName };
        return clients.ChangeGroup(envelope)
            ? Task.CompletedTask
            : backplane.AskOwnerAsync(envelope, token);
    }

    private bool Handle(Envelope envelope, string sender)
    {
        switch (envelope.Command)
        {
            case Command.AddToGroup or Command.RemoveFromGroup:
                return clients.ChangeGroup(envelope);
            case Command.Invoke when clients.Find(envelope.Targets[0]) is LocalClient client:
                _ = results.RelayAsync(client, envelope, sender);
                return true;
            case Command.Complete:
                results.CompleteFromServer(envelope);
                break;
            case Command.Cancel:
                results.Cancel(envelope.Subject);
                break;
            case <= Command.SendUsers:
                clients.Deliver(envelope);
                break;
        }
        return false;
    }
}
