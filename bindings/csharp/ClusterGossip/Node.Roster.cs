using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>The members that stay after a partition.</content>
    public sealed partial class Node
    {
        /// <summary>Waits until the roster has another version, and returns it.</summary>
        /// <param name="after">The known version. 0 waits until this node is admitted.</param>
        /// <param name="timeout">Maximum wait, as for <see cref="WaitForMembers"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>The roster.</returns>
        /// <exception cref="GossipException">
        /// <see cref="GossipStatus.Excluded"/>: this node must stop the work that needs the roster.
        /// Also if it has no <c>roster_key</c>, and as for <see cref="WaitForMembers"/>.
        /// </exception>
        public async Task<Roster> NextRosterAsync(ulong after, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            await WaitAsync(Constants.WaitRoster, after, timeout, cancellationToken)
                .ConfigureAwait(false);
            return ReadRoster();
        }

        /// <inheritdoc cref="NextRosterAsync"/>
        public Roster NextRoster(ulong after, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            Wait(Constants.WaitRoster, after, timeout, cancellationToken);
            return ReadRoster();
        }

        private Roster ReadRoster()
        {
            var (version, entries) = Calls.gossip_roster(this);
            return new Roster(version, entries);
        }
    }
}
