using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using ClusterGossip;

namespace Proto.Remote
{
    /// <summary>The part of Proto.Actor's remote that concerns membership.</summary>
    public interface IRemote
    {
        /// <summary>The banned members.</summary>
        BlockList BlockList { get; }
    }

    /// <summary>A member was banned, by this node or another one.</summary>
    /// <param name="MemberId">The member.</param>
    /// <param name="Reason">
    /// The reason given to <see cref="BlockList.Block"/> at this node; otherwise a general text.
    /// </param>
    public record MemberBlocked(string MemberId, string Reason);

    /// <summary>The bans of the cluster. <see cref="Node.Unban"/> lifts one.</summary>
    public sealed class BlockList
    {
        private readonly Node node;
        private readonly Dictionary<string, string> reasons = new();

        internal BlockList(Node node)
        {
            this.node = node;
        }

        /// <summary>The ids of the banned members.</summary>
        public ImmutableHashSet<string> BlockedMembers =>
            node.GetBans().Select(ban => ban.Member).ToImmutableHashSet();

        /// <summary>Whether a member is banned.</summary>
        /// <param name="memberId">The member's id.</param>
        /// <returns>True if it is.</returns>
        public bool IsBlocked(string memberId) => BlockedMembers.Contains(memberId);

        /// <summary>Bans members in the whole cluster.</summary>
        /// <param name="memberIds">The members' ids.</param>
        /// <param name="reason">The reason, for <see cref="MemberBlocked"/> at this node.</param>
        /// <exception cref="GossipException">As for <see cref="Node.Ban"/>.</exception>
        public void Block(IEnumerable<string> memberIds, string reason)
        {
            ArgumentNullException.ThrowIfNull(memberIds);
            lock (reasons)
            {
                foreach (string lifted in reasons.Keys.Except(BlockedMembers).ToList())
                {
                    reasons.Remove(lifted);
                }
                foreach (string id in memberIds)
                {
                    node.Ban(id);
                    reasons[id] = reason;
                }
            }
        }

        internal MemberBlocked EventOf(string id)
        {
            lock (reasons)
            {
                return new MemberBlocked(id, reasons.GetValueOrDefault(id, "Blocked via gossip"));
            }
        }
    }

    internal sealed record NodeRemote(BlockList BlockList) : IRemote;
}
