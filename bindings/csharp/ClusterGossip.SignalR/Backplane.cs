using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.SignalR;

/// <summary>Carries one hub's envelopes between servers.</summary>
/// <remarks>
/// A hub has a single topic. With a topic per user or group, each connect and join would have to
/// wait until the cluster knows of the new listener.
/// </remarks>
internal sealed class Backplane(Node node, string topic, ILogger logger) : IDisposable
{
    private const ChangeKind Departures = ChangeKind.MemberLeft | ChangeKind.MemberDead
        | ChangeKind.MemberRestarted | ChangeKind.MemberBanned;

    // How long a message or a new client waits for the node. Exceeds the bootstrap timeout.
    internal static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(15);

    // The same as in the Redis backplane.
    private static readonly TimeSpan AckTimeout = TimeSpan.FromSeconds(30);

    // Keeps messages in order while one of them waits for the node.
    private readonly SemaphoreSlim sendLock = new(1);
    private Changes? messages;
    private Subscription? departures;
    private Lazy<Task>? receiving;
    private volatile Task? listening;

    /// <param name="handle">Gets the sender too. Returns whether the connection is here.</param>
    /// <param name="lost">Gets a server that has departed, or whose messages were lost.</param>
    internal void SetHandlers(Func<Envelope, string, bool> handle, Action<string> lost) =>
        receiving = new(() => Listen(handle, lost));

    /// <summary>Starts listening, and waits until the other servers know of this server.</summary>
    internal Task WaitListeningAsync()
    {
        _ = receiving!.Value;
        return listening is { IsFaulted: false } current
            ? current
            : listening = node.WaitListeningAsync(ReadyTimeout);
    }

    internal bool IsRunning(string server) => node.Listeners(topic).Contains(server);

    /// <summary>Sends to one server, or to all others if <paramref name="to"/> is null.</summary>
    internal Task SendAsync(Envelope envelope, string? to, CancellationToken token)
    {
        byte[] data = envelope.Encode();
        return WhenReadyAsync(
            data.Length, () => node.Send(topic, data, to, noSelf: to == null), token);
    }

    /// <summary>
    /// Has the connection's server run a command, and returns that server, or null if there is
    /// none. Each server gets its own request, so that a paused bystander causes no delay.
    /// </summary>
    internal async Task<string?> AskOwnerAsync(Envelope envelope, CancellationToken token)
    {
        // A background job must find the servers before it listens: see BackplaneNode.
        await node.WaitSyncedAsync(ReadyTimeout, token).ConfigureAwait(false);
        await WaitListeningAsync().WaitAsync(token).ConfigureAwait(false);
        byte[] data = envelope.Encode();
        using var found = CancellationTokenSource.CreateLinkedTokenSource(token);
        string? owner = null;
        async Task TryAsync(string server)
        {
            if (await AskAsync(server, data, found.Token).ConfigureAwait(false))
            {
                owner = server;
                found.Cancel();
            }
        }
        try
        {
            var others = node.Listeners(topic).Where(server => server != node.Id);
            await Task.WhenAll(others.Select(TryAsync)).ConfigureAwait(false);
        }
        catch (Exception) when (owner != null)
        {
            // The other servers' outcomes no longer matter.
        }
        return owner;
    }

    public void Dispose()
    {
        messages?.Dispose();
        departures?.Dispose();
    }

    private Task Listen(Func<Envelope, string, bool> handle, Action<string> lost)
    {
        messages = node.Listen(topic, noSelf: true, replies: true);
        departures = node.Subscribe(new ChangeFilter { Kinds = Departures }, it => lost(it.Member));
        // The loop must not keep the context of the request that happened to start it.
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(() => ReceiveAsync(messages, handle, lost));
        }
    }

    private async Task<bool> AskAsync(string server, byte[] data, CancellationToken token)
    {
        Task<Entry> Start()
        {
            var request = node.RequestAsync(
                topic, data, server, timeout: AckTimeout, cancellationToken: token);
            return request.Exception?.InnerException is GossipException error
                ? throw error
                : request;
        }
        try
        {
            var request = await WhenReadyAsync(data.Length, Start, token).ConfigureAwait(false);
            return (await request.ConfigureAwait(false)).Value is true;
        }
        catch (GossipException error) when (error is GossipNotFoundException || !IsRunning(server))
        {
            return false;
        }
    }

    private async Task<T> WhenReadyAsync<T>(int size, Func<T> send, CancellationToken token)
    {
        long start = Stopwatch.GetTimestamp();
        await sendLock.WaitAsync(token).ConfigureAwait(false);
        try
        {
            while (true)
            {
                TimeSpan left = ReadyTimeout - Stopwatch.GetElapsedTime(start);
                try
                {
                    return send();
                }
                catch (GossipException error) when (left > TimeSpan.Zero
                    && error.Status is GossipStatus.NotReady or GossipStatus.Limit)
                {
                    await node.WaitSendRoomAsync(size, left, token).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            sendLock.Release();
        }
    }

    private async Task ReceiveAsync(
        Changes source, Func<Envelope, string, bool> handle, Action<string> lost)
    {
        try
        {
            await foreach (Change message in source.ConfigureAwait<Change>(false))
            {
                if (message.Gap)
                {
                    Log.Gap(logger, message.Member, null);
                    lost(message.Member);
                    continue;
                }
                Dispatch(message, handle);
            }
        }
        catch (GossipException error)
        {
            Log.ReceiveFailed(logger, topic, error);
        }
    }

    private void Dispatch(Change message, Func<Envelope, string, bool> handle)
    {
        try
        {
            bool isHere = handle(Envelope.Decode(message.Raw), message.Member);
            if (message.Seq != 0)
            {
                node.Reply(message, isHere);
            }
        }
        catch (Exception error)
        {
            var log = error is InvalidDataException ? Log.Malformed : Log.ReceiveFailed;
            log(logger, message.Member, error);
        }
    }
}
