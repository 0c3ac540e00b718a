using System;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>How the host starts and stops its nodes.</summary>
    public sealed class GossipHostOptions
    {
        /// <summary>
        /// Time for which the start of the host waits until a node knows the state of its cluster.
        /// The host starts afterwards in any case. Zero does not wait. Default: 10 s.
        /// </summary>
        public TimeSpan SyncTimeout { get; set; } = TimeSpan.FromSeconds(10);

        /// <summary>
        /// Whether the node may open. If false, the host starts without it, and a request for the
        /// node fails. Default: true.
        /// </summary>
        public bool Enabled { get; set; } = true;

        /// <summary>
        /// Whether the node leaves as soon as the host begins to stop. Other members then learn of
        /// it sooner, but writes of requests under way fail. Default: false, the node leaves after
        /// all services have stopped.
        /// </summary>
        public bool LeaveEarly { get; set; }

        /// <summary>
        /// Whether the node gets the weight 0 as soon as the host begins to stop, so that its keys
        /// move to other members, as long as those can own them. Default: true.
        /// </summary>
        public bool Drain { get; set; } = true;
    }
}
