using System;
using System.Collections.Generic;
using ClusterGossip.Compat;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Bans, and the host's statistics.</content>
    public sealed partial class Node
    {
        /// <summary>Bans a member id from the cluster, until a member lifts the ban.</summary>
        /// <remarks>
        /// The ban applies to all lives of the id, at every member that learns of it, and outlives
        /// the member that set it. The banned member's entries are hidden, and it cannot set
        /// entries (<see cref="GossipStatus.Banned"/>). A ban stops faulty members, not hostile
        /// ones. It replaces this node's earlier ban of the id.
        /// </remarks>
        /// <param name="member">The member's id.</param>
        /// <param name="reason">
        /// A text that all members can read: at most 255 bytes without control characters.
        /// </param>
        /// <param name="ttl">Time after which the ban ends by itself; null for no limit.</param>
        /// <exception cref="GossipException">
        /// The id is not valid, or is this node's own: <see cref="GossipStatus.InvalidArgument"/>.
        /// </exception>
        public void Ban(string member, string reason = "", TimeSpan? ttl = null) =>
            Calls.gossip_ban_with(this, member, reason, ttl);

        /// <summary>
        /// Lifts all bans of a member id, whichever member set them. Does nothing if it is not
        /// banned.
        /// </summary>
        /// <param name="member">The member's id.</param>
        /// <exception cref="GossipException">As for <see cref="Ban"/>.</exception>
        public void Unban(string member) => Calls.gossip_unban(this, member);

        /// <summary>Reads the bans in force, as this node knows them.</summary>
        /// <returns>
        /// The bans, ordered by the banned member and then by the member that set the ban.
        /// </returns>
        public IReadOnlyList<Ban> GetBans() =>
            Calls.gossip_bans_get(this)
                .ConvertAll(row => new Ban(row.First, row.Second, row.Third, row.Number));

        /// <summary>
        /// Removes a member that is dead or has left, before <c>departed_grace</c> is over. Affects
        /// only this node, and the member can return. Does nothing for an unknown id.
        /// </summary>
        /// <param name="member">The member's id.</param>
        /// <exception cref="GossipException">The member is present.</exception>
        public void Forget(string member) => Calls.gossip_forget(this, member);

        /// <summary>
        /// Sets one of this host's statistics. All members can read them as a
        /// <see cref="MemberHeartbeat"/> under <see cref="GossipKeys.Heartbeat"/>. Changes are
        /// published at most once in each <c>heartbeat_interval</c>.
        /// </summary>
        /// <param name="name">
        /// The name: 1 to 255 bytes of UTF-8. A node has at most 1,024 names.
        /// </param>
        /// <param name="value">The number.</param>
        /// <exception cref="GossipLimitException">The node has too many statistics.</exception>
        /// <exception cref="GossipException">The name is not valid.</exception>
        public void SetStatistic(string name, long value) =>
            Calls.gossip_statistic_set(this, name, value);

        /// <summary>
        /// Deletes one of this host's statistics. Does nothing if there is none with this name.
        /// </summary>
        /// <param name="name">The statistic's name.</param>
        /// <exception cref="GossipException">The name is not valid.</exception>
        public void DeleteStatistic(string name) => Calls.gossip_statistic_delete(this, name);
    }
}
