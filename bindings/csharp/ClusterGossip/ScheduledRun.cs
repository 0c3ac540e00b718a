using System;

namespace ClusterGossip
{
    /// <summary>One run of a schedule.</summary>
    public sealed class ScheduledRun
    {
        /// <summary>Describes a run, for example to test a job without a node.</summary>
        public ScheduledRun(DateTimeOffset slot, ulong term)
            : this(slot, term, slot)
        {
        }

        /// <summary>Describes a run that covers the time since an earlier slot.</summary>
        public ScheduledRun(DateTimeOffset slot, ulong term, DateTimeOffset since) =>
            (Slot, Term, Since) = (slot, term, since);

        /// <summary>
        /// The scheduled time, in UTC. A repeated run has the same slot, so use it as an
        /// idempotency key.
        /// </summary>
        public DateTimeOffset Slot { get; }

        /// <summary>
        /// The last successful slot. Missed slots become one run, so cover the time from here to
        /// <see cref="Slot"/>.
        /// </summary>
        public DateTimeOffset Since { get; }

        /// <summary>The fencing token, which grows from one leader to the next.</summary>
        public ulong Term { get; }
    }
}
