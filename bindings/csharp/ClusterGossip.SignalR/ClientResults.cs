using System;
using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.SignalR;

/// <summary>Invocations that wait for a client's result.</summary>
/// <remarks>
/// If server A invokes a client of server B, both track the invocation. B confirms the request at
/// once, and sends the result in a separate message, because a user may take longer than any
/// request timeout. Exception types and texts are the same as in the Redis backplane.
/// </remarks>
internal sealed class ClientResults(
    Backplane backplane, ConnectionOwners owners, HubProtocols protocols, ILogger logger)
{
    private const string Canceled = "Invocation canceled by the server.";
    private const string Disconnected = "Connection disconnected.";

    private readonly ConcurrentDictionary<string, Invocation> pending = new();

    internal async Task<T> InvokeAsync<T>(string connectionId, LocalClient? local,
        InvocationMessage message, CancellationToken token)
    {
        var invocation = new Invocation(message.InvocationId!, connectionId, typeof(T));
        pending[invocation.Id] = invocation;
        using var aborted = local?.Connection.ConnectionAborted.Register(() => invocation.Outcome
            .TrySetException(new IOException($"Connection '{connectionId}' disconnected.")));
        try
        {
            await (local?.WriteAsync(message, token)
                ?? SendToOwnerAsync(invocation, message, token)).ConfigureAwait(false);
            var outcome = await invocation.Outcome.Task.WaitAsync(token).ConfigureAwait(false);
            return outcome.HasResult ? (T)outcome.Result! : throw new HubException(outcome.Error);
        }
        catch (OperationCanceledException) when (token.IsCancellationRequested)
        {
            if (local == null)
            {
                _ = TrySendAsync(invocation, new Envelope(Command.Cancel));
            }
            throw new HubException(Canceled);
        }
        finally
        {
            pending.TryRemove(invocation.Id, out _);
        }
    }

    /// <summary>Invokes a local client for another server.</summary>
    internal async Task RelayAsync(LocalClient client, Envelope envelope, string caller)
    {
        HubConnectionContext connection = client.Connection;
        var invocation =
            new Invocation(envelope.Subject, connection.ConnectionId, typeof(RawResult));
        invocation.Peer = caller;
        pending[invocation.Id] = invocation;
        using var aborted =
            connection.ConnectionAborted.Register(() => invocation.Fail(Disconnected));
        if (!client.TryEnqueue(new Outgoing.Shared(envelope.Payloads)))
        {
            invocation.Fail("The client's server could not write the invocation. See its log.");
        }
        CompletionMessage outcome = await invocation.Outcome.Task.ConfigureAwait(false);
        pending.TryRemove(invocation.Id, out _);
        var reply = new Envelope(Command.Complete)
        {
            Payloads = [HubProtocols.Serialize(connection.Protocol, outcome)],
        };
        if (!await TrySendAsync(invocation, reply).ConfigureAwait(false))
        {
            // The result may be too large, and the caller must not wait forever.
            await TrySendAsync(invocation, new Envelope(Command.Cancel)).ConfigureAwait(false);
        }
    }

    internal Type? ReturnType(string invocationId) => pending.GetValueOrDefault(invocationId)?.Type;

    internal void CompleteFromClient(string connectionId, CompletionMessage outcome)
    {
        if (!pending.TryGetValue(outcome.InvocationId!, out Invocation? invocation))
        {
            return;
        }
        if (invocation.ConnectionId != connectionId)
        {
            throw new InvalidOperationException($"Connection ID '{connectionId}' is not valid for"
                + $" invocation ID '{invocation.Id}'.");
        }
        invocation.Outcome.TrySetResult(outcome);
    }

    internal void CompleteFromServer(Envelope envelope)
    {
        if (!pending.TryGetValue(envelope.Subject, out Invocation? invocation))
        {
            return;
        }
        try
        {
            SerializedMessage payload = envelope.Payloads[0];
            var bytes = new ReadOnlySequence<byte>(payload.Serialized);
            IHubProtocol protocol = protocols.Named(payload.ProtocolName);
            protocol.TryParseMessage(ref bytes, invocation, out HubMessage? it);
            invocation.Outcome.TrySetResult(
                it as CompletionMessage ?? throw new InvalidDataException("Not a completion."));
        }
        catch (Exception error)
        {
            invocation.Fail(
                $"Error trying to deserialize result to {invocation.Type.Name}. {error.Message}");
        }
    }

    internal void Cancel(string invocationId) =>
        pending.GetValueOrDefault(invocationId)?.Fail(Canceled);

    /// <summary>Fails the invocations that involve a server, or all if it is null.</summary>
    internal void Abandon(string? server)
    {
        foreach (var invocation in pending.Values.Where(it => server == null || it.Peer == server))
        {
            invocation.Fail(Disconnected);
        }
    }

    private async Task SendToOwnerAsync(
        Invocation invocation, InvocationMessage message, CancellationToken token)
    {
        var envelope = new Envelope(Command.Invoke)
        {
            Targets = [invocation.ConnectionId],
            Subject = invocation.Id,
            Payloads = protocols.Serialize(message),
        };
        using var search = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task<string?> owner = owners.RunAsync(envelope, search.Token);
        // After an outage, the result can arrive before the confirmation.
        await Task.WhenAny(owner, invocation.Outcome.Task).ConfigureAwait(false);
        if (invocation.Outcome.Task.IsCompleted)
        {
            await search.CancelAsync().ConfigureAwait(false);
            await ((Task)owner).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }
        invocation.Peer = await owner.ConfigureAwait(false)
            ?? throw new IOException($"Connection '{invocation.ConnectionId}' does not exist.");
        // Abandon misses a server that departed before Peer was set.
        if (!backplane.IsAwaited(invocation.Peer))
        {
            invocation.Fail(Disconnected);
        }
    }

    private async Task<bool> TrySendAsync(Invocation invocation, Envelope envelope)
    {
        try
        {
            await backplane
                .SendAsync(envelope with { Subject = invocation.Id }, invocation.Peer, default)
                .ConfigureAwait(false);
        }
        catch (Exception error) when (error is GossipNotFoundException or ObjectDisposedException)
        {
            // One of the two servers has stopped, which ends the invocation on the other.
        }
        catch (Exception error)
        {
            Log.SendFailed(logger, invocation.Id, error);
            return false;
        }
        return true;
    }

    private sealed record Invocation(string Id, string ConnectionId, Type Type) : IInvocationBinder
    {
        /// <summary>The other server that tracks this invocation, once it is known.</summary>
        internal string? Peer { get; set; }

        internal TaskCompletionSource<CompletionMessage> Outcome { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal void Fail(string error) =>
            Outcome.TrySetResult(CompletionMessage.WithError(Id, error));

        public Type GetReturnType(string invocationId) => Type;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) => [];

        public Type GetStreamItemType(string streamId) => Type;
    }
}
