using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>One member does a job.</content>
    public sealed partial class Node
    {
        /// <summary>
        /// As a quorum: a majority of a voter set that follows the candidates as they come and go.
        /// </summary>
        public const int QuorumAuto = int.MaxValue;

        /// <summary>Stands as a candidate, and waits until this node leads.</summary>
        /// <remarks>
        /// This is a leader job for one term, whose work lasts until you dispose of the result. A
        /// node that leaves ends the term and waits for that work. To lead repeatedly, prefer
        /// <see cref="RunAsLeaderAsync"/>.
        /// </remarks>
        /// <param name="name">The name of the job: 1 to 242 bytes of UTF-8.</param>
        /// <param name="quorum">
        /// <see cref="QuorumAuto"/>, or the number of candidates that must grant the lease, this
        /// one included. There are never two leaders while fewer than twice as many run. With 0,
        /// each side of a partition has one.
        /// </param>
        /// <param name="lease">0.5 s to 60 s, rounded up to milliseconds; null for 3 s.</param>
        /// <param name="timeout">As for <see cref="WaitForMembers"/>.</param>
        /// <param name="cancellationToken">
        /// Ends the wait and the candidacy, but no term, unlike in <see cref="RunAsLeaderAsync"/>.
        /// </param>
        /// <returns>The term. Dispose of it to resign, also after it has ended.</returns>
        public Leadership Lead(string name, int quorum = QuorumAuto, TimeSpan? lease = null,
            TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            // Without an asynchronous wait, the task is complete when it is returned.
            Stand((name, quorum, lease), true, timeout, cancellationToken).GetAwaiter().GetResult();

        /// <summary>Like <see cref="Lead"/>, without blocking a thread.</summary>
        /// <inheritdoc cref="Lead"/>
        public Task<Leadership> LeadAsync(string name, int quorum = QuorumAuto,
            TimeSpan? lease = null, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Stand((name, quorum, lease), false, timeout, cancellationToken);

        /// <summary>The member that leads under a name, as a hint; null if none does.</summary>
        /// <exception cref="GossipException">The name is wrong, or the node not synced.</exception>
        public GossipMember? Leader(string name) =>
            Calls.gossip_leader(this, name).SingleOrDefault();

        private async Task<Leadership> Stand((string Name, int Quorum, TimeSpan? Lease) seat,
            bool blocks, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            // Otherwise a loop around Lead would win new terms while the node waits for its work.
            if (leaving.IsCancellationRequested)
            {
                Errors.Check((int)(IsDisposed ? GossipStatus.Closed : GossipStatus.Left));
            }
            Watch watch = Watch.Leader(this, seat.Name, seat.Quorum, seat.Lease);
            try
            {
                _ = blocks
                    ? watch.Wait(0, timeout, cancellationToken)
                    : await watch.WaitAsync(0, timeout, cancellationToken).ConfigureAwait(false);
                return new Leadership(watch, true, CancellationToken.None);
            }
            catch
            {
                watch.Dispose();
                throw;
            }
        }
    }
}
