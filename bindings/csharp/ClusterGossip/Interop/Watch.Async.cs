using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Interop
{
    /// <content>The asynchronous wait, which cannot be in unsafe code.</content>
    internal sealed partial class Watch
    {
        /// <summary>Looks now, and again after each change that could matter.</summary>
        internal async Task<Entry?> WaitAsync(uint flags, TimeSpan? timeout,
            CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using Changes changes = Changes((ChangeKind)Constants.EventsWait, default);
            using CancellationTokenSource both =
                CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            Deadline deadline = new Deadline(timeout);
            both.CancelAfter(deadline.LeftMs);
            bool isLast = deadline.HasPassed;
            Entry? entry;
            while (!Look(flags, 0, isLast, out entry))
            {
                try
                {
                    await changes.WaitAsync(both.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    isLast = true;
                }
                changes.Drop();
            }
            return entry;
        }
    }
}
