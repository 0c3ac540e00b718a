using System;

namespace ClusterGossip
{
    /// <summary>One run of a schedule.</summary>
    public sealed class ScheduledRun
    {
        /// <summary>Describes a run, for example to test a job without a node.</summary>
        public ScheduledRun(DateTimeOffset slot, ulong term) => (Slot, Term) = (slot, term);

        /// <summary>
        /// The scheduled time, in UTC. A repeated run has the same slot, so use it as an
        /// idempotency key.
        /// </summary>
        public DateTimeOffset Slot { get; }

        /// <summary>The fencing token, which grows from one leader to the next.</summary>
        public ulong Term { get; }
    }
}
