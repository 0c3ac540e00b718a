using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.SignalR;

/// <summary>A connection to this server, and the messages that wait for it.</summary>
internal sealed class LocalClient(HubConnectionContext connection, long backlogMax, ILogger logger)
{
    // The connection keeps pending writes in order, also with SignalR's own messages, such as the
    // result of a hub method. But each costs hundreds of bytes, so a longer backlog waits here.
    private const int WritesMax = 64;

    private readonly Queue<Outgoing> waiting = new();
    private long backlog;
    private int writes;
    private bool isClosed;

    internal HubConnectionContext Connection => connection;

    /// <summary>A copy, because the application can change the connection's property.</summary>
    internal string? User { get; } = connection.UserIdentifier;

    internal HashSet<string> Groups { get; } = [];

    /// <summary>Writes a message after the backlog, and waits for the write.</summary>
    internal Task WriteAsync(HubMessage message, CancellationToken token)
    {
        var direct = new Outgoing.Direct(message, token);
        return TryEnqueue(direct) ? direct.WaitWrittenAsync() : Task.CompletedTask;
    }

    /// <summary>Never throws or waits. Returns whether the message was accepted.</summary>
    internal bool TryEnqueue(Outgoing message)
    {
        try
        {
            int size = message.SizeFor(connection);
            lock (waiting)
            {
                if (isClosed)
                {
                    return false;
                }
                if (backlog == 0 || size == 0 || size <= backlogMax - backlog)
                {
                    backlog += size;
                    waiting.Enqueue(message);
                    StartWrites();
                    return true;
                }
                DropBacklog();
            }
            Log.SlowClient(logger, connection.ConnectionId, null);
            CloseForReconnect();
        }
        catch (Exception error)
        {
            Log.WriteFailed(logger, connection.ConnectionId, error);
        }
        return false;
    }

    /// <summary>Also refuses later messages, which would hide the loss from the client.</summary>
    internal void DropBacklog()
    {
        lock (waiting)
        {
            isClosed = true;
            while (waiting.TryDequeue(out Outgoing? message))
            {
                message.Drop();
            }
        }
    }

    private void CloseForReconnect()
    {
        // Abort tells the client not to reconnect.
        if (connection.Features.Get<IConnectionLifetimeNotificationFeature>() is { } lifetime)
        {
            lifetime.RequestClose();
        }
        else
        {
            connection.Abort();
        }
    }

    private void StartWrites()
    {
        while (writes < WritesMax && waiting.TryDequeue(out Outgoing? message))
        {
            int size = message.SizeFor(connection);
            Task write = WriteOrLogAsync(message);
            if (write.IsCompleted)
            {
                backlog -= size;
            }
            else
            {
                writes++;
                _ = ContinueAfterAsync(write, size);
            }
        }
    }

    private async Task WriteOrLogAsync(Outgoing message)
    {
        try
        {
            await message.WriteTo(connection).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            message.Drop();
            Log.WriteFailed(logger, connection.ConnectionId, error);
        }
    }

    private async Task ContinueAfterAsync(Task write, int size)
    {
        await write.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (waiting)
        {
            writes--;
            backlog -= size;
            StartWrites();
            if (writes == 0)
            {
                waiting.TrimExcess();
            }
        }
    }
}
