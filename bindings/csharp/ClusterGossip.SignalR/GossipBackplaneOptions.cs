using System;
using System.Threading.Tasks;

namespace ClusterGossip.SignalR;

/// <summary>
/// Options of the SignalR backplane. With the defaults, it behaves like the Redis backplane.
/// </summary>
public sealed class GossipBackplaneOptions
{
    private long maxClientBacklog = 128 << 20;

    /// <summary>
    /// Whether a send waits until the responsive servers have the message, which takes one round
    /// trip. Their clients then get it before any later message, whichever server sends that.
    /// </summary>
    public bool OrderedSends { get; set; } = true;

    /// <summary>
    /// Whether sends and group changes ignore their cancellation token, as with Redis. A token
    /// always cancels the wait for a client result.
    /// </summary>
    public bool IgnoreCancellation { get; set; } = true;

    /// <summary>
    /// Whether group changes and client results wait for a server that is unreachable and may
    /// return. A group change fails after 30 s, and a client result after <c>message_grace</c>.
    /// </summary>
    public bool WaitForUnreachableServers { get; set; } = true;

    /// <summary>
    /// The bytes that may wait for one client. A client that falls further behind is closed, and
    /// may reconnect. Default: 128 MiB.
    /// </summary>
    public long MaxClientBacklog
    {
        get => maxClientBacklog;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value, nameof(MaxClientBacklog));
            maxClientBacklog = value;
        }
    }

    /// <summary>
    /// Runs on the thread pool when this server's clients may have missed messages, so that you can
    /// tell them to reload. An exception is logged.
    /// </summary>
    public Func<BackplaneGap, Task>? OnGap { get; set; }
}
