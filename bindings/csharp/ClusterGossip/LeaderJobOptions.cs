using System;

namespace ClusterGossip
{
    /// <summary>
    /// Options of <see cref="Node.RunAsLeaderAsync"/>. The defaults suit any number of replicas.
    /// </summary>
    public sealed class LeaderJobOptions
    {
        /// <summary><see cref="Node.QuorumAuto"/>, a fixed quorum, or 0 for no vote.</summary>
        public int Quorum { get; set; } = Node.QuorumAuto;

        /// <summary>
        /// Whether <c>AddLeaderService</c> calls the four additional methods of an
        /// <c>IHostedLifecycleService</c> in each term. Other calls ignore it. Default: true.
        /// </summary>
        public bool CallLifecycleMethods { get; set; } = true;

        /// <summary>0.5 s to 60 s, rounded up to milliseconds; null for 3 s.</summary>
        public TimeSpan? Lease { get; set; }

        /// <summary>
        /// Ends the term if <see cref="Leadership.ReportProgress"/> is not called for this long;
        /// null for no watchdog.
        /// </summary>
        public TimeSpan? Watchdog { get; set; }

        /// <summary>
        /// Keeps the job running when its work throws. The node logs the exception, releases the
        /// lease, and campaigns again after a backoff of 1 s that doubles up to 30 s.
        /// <see cref="Node.RunIfElectedAsync"/> ignores this option. Default: true.
        /// </summary>
        public bool Retry { get; set; } = true;
    }
}
