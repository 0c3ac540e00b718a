using System;

namespace ClusterGossip
{
    /// <summary>Options of <c>Node.Schedule</c>.</summary>
    public sealed class GossipScheduleOptions
    {
        /// <summary>
        /// The IANA time zone of a cron expression, such as <c>Europe/Berlin</c>; null for UTC.
        /// </summary>
        public string? TimeZone { get; set; }

        /// <summary>
        /// A run that takes longer fails, and its node loses the lease; null for no limit.
        /// </summary>
        public TimeSpan? Timeout { get; set; }

        /// <summary>
        /// A slot is skipped if no attempt can start within this time of it; null for no limit.
        /// </summary>
        public TimeSpan? Deadline { get; set; }
    }
}
