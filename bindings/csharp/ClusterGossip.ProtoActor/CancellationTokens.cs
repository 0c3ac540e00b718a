using System;
using System.Threading;

namespace Proto
{
    /// <summary>Makes tokens that end waits.</summary>
    public static class CancellationTokens
    {
        /// <summary>Makes a token that is cancelled after a time.</summary>
        /// <param name="seconds">The time in seconds, at least 1.</param>
        /// <returns>The token.</returns>
        public static CancellationToken FromSeconds(int seconds)
        {
            if (seconds < 1)
            {
                throw new ArgumentOutOfRangeException(nameof(seconds), seconds,
                    "the time must be at least 1 second");
            }
            return FromSeconds(TimeSpan.FromSeconds(seconds));
        }

        /// <summary>Makes a token that is cancelled after a time.</summary>
        /// <param name="duration">The time.</param>
        /// <returns>The token.</returns>
        // Until then, the timer keeps the source.
        public static CancellationToken FromSeconds(TimeSpan duration) =>
            new CancellationTokenSource(duration).Token;

        /// <summary>Makes a token that is cancelled after a time.</summary>
        /// <param name="timeSpan">The time.</param>
        /// <returns>The token.</returns>
        public static CancellationToken WithTimeout(TimeSpan timeSpan) => FromSeconds(timeSpan);

        /// <summary>Makes a token that is cancelled after a time.</summary>
        /// <param name="ms">The time in milliseconds.</param>
        /// <returns>The token.</returns>
        public static CancellationToken WithTimeout(int ms) =>
            WithTimeout(TimeSpan.FromMilliseconds(ms));
    }
}
