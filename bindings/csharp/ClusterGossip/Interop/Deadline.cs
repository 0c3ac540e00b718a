using System;
using System.Diagnostics;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>The end of a wait, on a monotonic clock.</summary>
    internal struct Deadline
    {
        private readonly long end;

        /// <summary>
        /// Null, <see cref="Timeout.InfiniteTimeSpan"/> and the maximum wait for ever. Other
        /// negative times do not wait, because a deadline that has passed gives them.
        /// </summary>
        internal Deadline(TimeSpan? timeout)
        {
            bool never = timeout == null || timeout.Value == Timeout.InfiniteTimeSpan
                || timeout.Value == TimeSpan.MaxValue;
            end = never
                ? long.MaxValue
                : Now + (long)Math.Ceiling(timeout!.Value.TotalMilliseconds);
        }

        internal bool HasPassed => Now >= end;

        /// <summary>
        /// The remaining time in milliseconds, as timers and the library take it: -1 for ever.
        /// </summary>
        internal int LeftMs => end == long.MaxValue
            ? Timeout.Infinite
            : (int)Math.Max(0, Math.Min(int.MaxValue, end - Now));

        /// <summary>Maximum time of the next native wait in milliseconds.</summary>
        internal int Slice => (int)Math.Max(0, Math.Min(Constants.SliceMs, end - Now));

        private static long Now =>
            (long)(Stopwatch.GetTimestamp() * (1000.0 / Stopwatch.Frequency));
    }
}
