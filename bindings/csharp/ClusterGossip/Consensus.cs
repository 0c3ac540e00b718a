using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>
    /// Watches whether all members agree on a value; made by
    /// <see cref="Node.Consensus(Agreement)"/>. Dispose of it after use.
    /// </summary>
    /// <remarks>
    /// The result is what this node sees at one moment. Another member may see another result at
    /// the same time, and any member may change its value right after. It is no lock and no vote.
    /// It costs nothing while nothing changes, and ends at once when this node sets another value.
    /// </remarks>
    public sealed class Consensus : IDisposable
    {
        private readonly Watch watch;
        private readonly Subscription? asked;

        internal Consensus(Node node, Watch watch, Func<Entry, byte[]?>? part)
        {
            this.watch = watch;
            if (part != null)
            {
                asked = node.Subscribe(watch.Filter((ChangeKind)Constants.EventAsked),
                    watch.Computing(part));
                watch.Computer = ((HandlerSubscription)asked).Dispatcher;
            }
        }

        /// <summary>
        /// The present agreement: an entry with the agreed value, this node's own if it counts.
        /// Null if the members do not agree.
        /// </summary>
        public Entry? Entry => watch.Look(0, 0, isLast: false, out Entry? entry) ? entry : null;

        /// <summary>Waits until all members agree.</summary>
        /// <param name="timeout">
        /// Maximum wait. Null and <see cref="Timeout.InfiniteTimeSpan"/> wait for ever, zero does
        /// not wait.
        /// </param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>An entry with the agreed value.</returns>
        /// <exception cref="GossipTimeoutException">
        /// The timeout passed first. The message names the members that disagree or lack the key.
        /// </exception>
        /// <exception cref="GossipException">
        /// The node has left, is banned or has failed. Or this thread computes the agreement's
        /// <see cref="Agreement.Part"/>: <see cref="GossipStatus.WouldDeadlock"/>.
        /// </exception>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public Entry Wait(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            return watch.Wait(0, timeout, cancellationToken)!;
        }

        /// <summary>
        /// Waits for the next agreement, on another value or again after it was lost: one that no
        /// call of this object has returned yet.
        /// </summary>
        /// <param name="timeout">As for <see cref="Wait"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>An entry with the agreed value.</returns>
        public Entry WaitNext(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            return watch.Wait(Constants.WatchNext, timeout, cancellationToken)!;
        }

        /// <summary>Like <see cref="Wait"/>, without blocking a thread.</summary>
        /// <param name="timeout">As for <see cref="Wait"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>An entry with the agreed value.</returns>
        public async Task<Entry> WaitAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            return (await watch.WaitAsync(0, timeout, cancellationToken)
                .ConfigureAwait(false))!;
        }

        /// <summary>Like <see cref="WaitNext"/>, without blocking a thread.</summary>
        /// <param name="timeout">As for <see cref="Wait"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>An entry with the agreed value.</returns>
        public async Task<Entry> WaitNextAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            return (await watch.WaitAsync(Constants.WatchNext, timeout, cancellationToken)
                .ConfigureAwait(false))!;
        }

        /// <summary>
        /// Subscribes to changes of kind <see cref="ChangeKind.Consensus"/>, whose
        /// <see cref="Change.Consensus"/> says what has happened. A slow reader gets the latest
        /// one. They end when this object is disposed of.
        /// </summary>
        /// <param name="cancellationToken">Makes waits for changes fail.</param>
        /// <returns>The changes. Dispose of them after use.</returns>
        public Changes Changes(CancellationToken cancellationToken = default)
        {
            return watch.Changes(ChangeKind.Consensus, cancellationToken);
        }

        /// <summary>Ends the watch and its changes. Waits for it fail.</summary>
        public void Dispose()
        {
            watch.Dispose();
            if (asked != null)
            {
                asked.Unsubscribe(false);
            }
        }
    }
}
