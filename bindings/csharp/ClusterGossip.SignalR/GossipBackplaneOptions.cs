using System;
using System.Threading.Tasks;

namespace ClusterGossip.SignalR;

/// <summary>
/// Options of the SignalR backplane. <c>AddClusterGossipBackplane</c> turns all switches on, and
/// <c>AddClusterGossip</c> leaves them off. At level 2 of <c>defaults</c>,
/// <see cref="OrderedSends"/> and <see cref="WaitForUnreachableServers"/> are on unless you set
/// them.
/// </summary>
public sealed class GossipBackplaneOptions
{
    // Redis applies the same default limit to a slow subscriber.
    private long maxClientBacklog = 32 << 20;
    private bool? orderedSends;
    private bool? waitForUnreachableServers;

    /// <summary>
    /// Whether a send waits until the responsive servers have the message, which takes one round
    /// trip. Their clients then get it before any later message, whichever server sends that.
    /// </summary>
    public bool OrderedSends { get => orderedSends ?? false; set => orderedSends = value; }

    /// <summary>
    /// Whether sends and group changes ignore their cancellation token, as with Redis. A token
    /// always cancels the wait for a client result.
    /// </summary>
    public bool IgnoreCancellation { get; set; }

    /// <summary>
    /// Whether group changes and client results wait for a server that is unreachable and may
    /// return. A group change fails after 30 s, and a client result after <c>message_grace</c>.
    /// </summary>
    public bool WaitForUnreachableServers
    {
        get => waitForUnreachableServers ?? false;
        set => waitForUnreachableServers = value;
    }

    /// <summary>
    /// The bytes that may wait for one client. A client that falls further behind is closed, and
    /// may reconnect. Default: 128 MiB with <c>AddClusterGossipBackplane</c>, otherwise 32 MiB.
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

    internal void ApplyLevel2()
    {
        orderedSends ??= true;
        waitForUnreachableServers ??= true;
    }
}
