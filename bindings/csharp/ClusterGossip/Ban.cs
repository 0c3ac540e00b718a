using System;

namespace ClusterGossip
{
    /// <summary>A ban in force. Several members can ban the same member.</summary>
    public sealed class Ban
    {
        internal Ban(string member, string by, string reason, long leftMs)
        {
            Member = member;
            By = by;
            Reason = reason;
            if (leftMs > 0)
            {
                const long Ticks = TimeSpan.TicksPerMillisecond;
                Left = TimeSpan.FromTicks(Math.Min(leftMs, long.MaxValue / Ticks) * Ticks);
            }
        }

        /// <summary>Id of the banned member.</summary>
        public string Member { get; }

        /// <summary>
        /// Id of the member that set the ban, or <c>cluster:heartbeat</c> for a missing heartbeat.
        /// </summary>
        public string By { get; }

        /// <summary>Why the ban was set; empty if its author gave no reason.</summary>
        public string Reason { get; }

        /// <summary>Time until the ban ends; null if it has no duration.</summary>
        public TimeSpan? Left { get; }

        /// <summary>Both ids, for people.</summary>
        /// <returns>The text.</returns>
        public override string ToString() => Member + ", banned by " + By;
    }
}
