using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.SignalR;

/// <summary>A connection to this server.</summary>
internal sealed class LocalClient(HubConnectionContext connection, ILogger logger)
{
    // In bytes. Redis applies the same default limit to a slow subscriber.
    private const long BacklogMax = 32 << 20;

    private long backlog;

    internal HubConnectionContext Connection => connection;

    /// <summary>A copy, because the application can change the connection's property.</summary>
    internal string? User { get; } = connection.UserIdentifier;

    internal HashSet<string> Groups { get; } = [];

    /// <summary>
    /// Never throws, and returns whether the write succeeded. The connection keeps pending writes
    /// in order, so callers need not wait for a slow client.
    /// </summary>
    internal async Task<bool> WriteAsync(Envelope envelope, SerializedHubMessage message)
    {
        int size = 0;
        try
        {
            size = SizeIn(connection.Protocol.Name, envelope);
            if (Interlocked.Add(ref backlog, size) <= BacklogMax)
            {
                await connection.WriteAsync(message).ConfigureAwait(false);
                return true;
            }
            if (!connection.ConnectionAborted.IsCancellationRequested)
            {
                Log.SlowClient(logger, connection.ConnectionId, null);
                connection.Abort();
            }
        }
        catch (Exception error)
        {
            Log.WriteFailed(logger, connection.ConnectionId, error);
        }
        finally
        {
            Interlocked.Add(ref backlog, -size);
        }
        return false;
    }

    private static int SizeIn(string protocol, Envelope envelope)
    {
        foreach (SerializedMessage payload in envelope.Payloads)
        {
            if (payload.ProtocolName == protocol)
            {
                return payload.Serialized.Length;
            }
        }
        throw new InvalidOperationException(
            $"The sender lacks the {protocol} protocol. Add the same protocols on all servers.");
    }
}
