using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Waits, blocking and asynchronous.</content>
    public sealed partial class Node
    {
        /// <summary>
        /// Waits until this node sees at least a number of living members, itself included.
        /// </summary>
        /// <param name="alive">Number of members.</param>
        /// <param name="timeout">
        /// Maximum wait. Null and <see cref="Timeout.InfiniteTimeSpan"/> wait for ever, zero does
        /// not wait.
        /// </param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <exception cref="GossipTimeoutException">
        /// The timeout passed first. The message says what is missing.
        /// </exception>
        /// <exception cref="GossipException">
        /// The node has left, is banned or has failed: <see cref="GossipStatus.Left"/>,
        /// <see cref="GossipStatus.Banned"/>, <see cref="GossipStatus.Failed"/>.
        /// </exception>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public void WaitForMembers(int alive, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitMembers, MemberCount(alive), timeout, cancellationToken);

        /// <summary>
        /// Waits until this node's view is complete: it has matched the view of a synced member,
        /// or the node has bootstrapped a new cluster.
        /// </summary>
        /// <param name="timeout">
        /// Maximum wait. Null and <see cref="Timeout.InfiniteTimeSpan"/> wait for ever, zero does
        /// not wait.
        /// </param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <exception cref="GossipException">As for <see cref="WaitForMembers"/>.</exception>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public void WaitSynced(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitSynced, 0, timeout, cancellationToken);

        /// <summary>
        /// Waits until all present members have seen this node's current weight, tags and name. To
        /// drain a node, set its weight to 0 and wait here: afterwards no member assigns a key to
        /// it. The arguments and errors are as in <see cref="WaitSynced"/>.
        /// </summary>
        public void WaitAnnounced(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitAnnounced, 0, timeout, cancellationToken);

        /// <summary>Like <see cref="WaitAnnounced"/>, without blocking a thread.</summary>
        public Task WaitAnnouncedAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitAnnounced, 0, timeout, cancellationToken);

        /// <summary>Like <see cref="WaitForMembers"/>, without blocking a thread.</summary>
        /// <param name="alive">Number of members.</param>
        /// <param name="timeout">
        /// Maximum wait. Null and <see cref="Timeout.InfiniteTimeSpan"/> wait for ever, zero does
        /// not wait.
        /// </param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>
        /// A task that ends when there are enough members, and fails like
        /// <see cref="WaitForMembers"/>.
        /// </returns>
        public Task WaitForMembersAsync(int alive, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitMembers, MemberCount(alive), timeout, cancellationToken);

        /// <summary>Like <see cref="WaitSynced"/>, without blocking a thread.</summary>
        /// <param name="timeout">
        /// Maximum wait. Null and <see cref="Timeout.InfiniteTimeSpan"/> wait for ever, zero does
        /// not wait.
        /// </param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>
        /// A task that ends when the view is complete, and fails like <see cref="WaitSynced"/>.
        /// </returns>
        public Task WaitSyncedAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitSynced, 0, timeout, cancellationToken);

        /// <summary>Like <see cref="Leave"/>, without blocking a thread.</summary>
        /// <param name="timeout">
        /// Maximum wait; null waits for the setting <c>leave_timeout</c>, which also limits longer
        /// timeouts.
        /// </param>
        /// <param name="cancellationToken">Ends the wait. The node leaves nevertheless.</param>
        /// <returns>
        /// True if enough members have acknowledged in time. The departure is announced in both
        /// cases.
        /// </returns>
        public async Task<bool> LeaveAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Deadline deadline = new Deadline(timeout);
            using IDisposable pause = ServingLoop.PauseCallers(false);
            leaving.Cancel();
            await WithdrawAsync().ConfigureAwait(false);
            await StopJobsAsync(deadline, cancellationToken).ConfigureAwait(false);
            Calls.gossip_leave_nowait(this);
            try
            {
                TimeSpan left = TimeSpan.FromMilliseconds(deadline.LeftMs);
                await WaitAsync(Constants.WaitLeft, 0, left, cancellationToken)
                    .ConfigureAwait(false);
                return true;
            }
            catch (GossipException error)
                when (error.Status == GossipStatus.Timeout || error.Status == GossipStatus.Left)
            {
                if (error.Status == GossipStatus.Timeout)
                {
                    _ = TryCalls.gossip_leave_timed_out(this);
                }
                return false;
            }
        }

        private static ulong MemberCount(int alive) => (ulong)Arguments.Size(alive, nameof(alive));

        private void Wait(int wait, ulong number, TimeSpan? timeout,
            CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using Watch watch = Watch.Goal(this, wait, number);
            watch.Wait(0, timeout, cancellationToken);
        }

        private async Task WaitAsync(int wait, ulong number, TimeSpan? timeout,
            CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using Watch watch = Watch.Goal(this, wait, number);
            await watch.WaitAsync(0, timeout, cancellationToken).ConfigureAwait(false);
        }
    }
}
