using System;

namespace ClusterGossip
{
    /// <summary>One term in which a node leads, for code whose tests use a fake.</summary>
    public interface ILeadership
    {
        /// <inheritdoc cref="Leadership.Term"/>
        ulong Term { get; }

        /// <inheritdoc cref="Leadership.TimeLeft"/>
        TimeSpan TimeLeft { get; }

        /// <inheritdoc cref="Leadership.ReportProgress"/>
        void ReportProgress();
    }
}
