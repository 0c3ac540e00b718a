using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace ClusterGossip.SignalR;

/// <summary>A message in a client's backlog.</summary>
internal abstract class Outgoing
{
    /// <summary>The bytes that count against the backlog limit.</summary>
    internal abstract int SizeFor(HubConnectionContext connection);

    internal abstract ValueTask WriteTo(HubConnectionContext connection);

    /// <summary>Called instead of <see cref="WriteTo"/> if the connection has ended.</summary>
    internal virtual void Drop()
    {
    }

    /// <summary>A serialized message. All of its recipients share one instance.</summary>
    internal sealed class Shared(IReadOnlyList<SerializedMessage> payloads) : Outgoing
    {
        private readonly SerializedHubMessage message = new(payloads);

        internal override int SizeFor(HubConnectionContext connection)
        {
            string protocol = connection.Protocol.Name;
            for (int index = 0; index < payloads.Count; index++)
            {
                if (payloads[index].ProtocolName == protocol)
                {
                    return payloads[index].Serialized.Length;
                }
            }
            throw new InvalidOperationException($"The sender lacks the {protocol} protocol."
                + " Add the same protocols on all servers.");
        }

        internal override ValueTask WriteTo(HubConnectionContext connection) =>
            connection.WriteAsync(message);
    }

    /// <summary>A message for one local client. Its sender waits, so it needs no limit.</summary>
    internal sealed class Direct(HubMessage message, CancellationToken token) : Outgoing
    {
        private readonly TaskCompletionSource<Task> started =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile bool hasWaited;

        internal async Task WaitWrittenAsync()
        {
            hasWaited = true;
            Task write = await started.Task.WaitAsync(token).ConfigureAwait(false);
            await write.ConfigureAwait(false);
        }

        internal override int SizeFor(HubConnectionContext connection) => 0;

        internal override async ValueTask WriteTo(HubConnectionContext connection)
        {
            Task write = hasWaited && token.IsCancellationRequested
                ? Task.FromCanceled(token)
                : connection.WriteAsync(message, token).AsTask();
            started.SetResult(write);
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        internal override void Drop() => started.TrySetResult(Task.CompletedTask);
    }
}
