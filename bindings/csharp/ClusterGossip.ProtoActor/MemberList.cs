using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Proto.Cluster.Gossip;

namespace Proto.Cluster
{
    /// <summary>The members that are present.</summary>
    public sealed class MemberList
    {
        private readonly Node node;

        internal MemberList(Node node)
        {
            this.node = node;
        }

        /// <summary>This node.</summary>
        public Member Self => Member.Of(node.Self);

        /// <summary>The id of this node.</summary>
        public string MemberId => node.Id;

        /// <summary>A completed task, because a node is in its own list from the start.</summary>
        public Task Started => Task.CompletedTask;

        /// <summary>Reads the ids of all members.</summary>
        /// <returns>The ids.</returns>
        public ImmutableHashSet<string> GetMembers() =>
            node.Topology().Members.Select(member => member.Id).ToImmutableHashSet();

        /// <summary>Reads all members.</summary>
        /// <returns>The members, ordered by id.</returns>
        public Member[] GetAllMembers() => node.Topology().Members.Select(Member.Of).ToArray();

        /// <summary>Reads all members but this node.</summary>
        /// <returns>The members, ordered by id.</returns>
        public Member[] GetOtherMembers() =>
            GetAllMembers().Where(member => member.Id != node.Id).ToArray();

        /// <summary>Reads the members with a kind: see <see cref="Member.KindsTag"/>.</summary>
        /// <param name="kind">The kind.</param>
        /// <returns>The members, ordered by id.</returns>
        public Member[] GetMembersByKind(string kind) =>
            GetAllMembers().Where(member => member.Kinds.Contains(kind)).ToArray();

        /// <summary>Whether a member is present.</summary>
        /// <param name="memberId">Its id.</param>
        /// <returns>True if it is.</returns>
        public bool ContainsMemberId(string memberId) => TryGetMember(memberId, out _);

        /// <summary>Reads a member.</summary>
        /// <param name="memberId">Its id.</param>
        /// <param name="value">The member.</param>
        /// <returns>False if no such member is present.</returns>
        public bool TryGetMember(string memberId, [MaybeNullWhen(false)] out Member value)
        {
            GossipMember? found = node.Topology().Member(memberId);
            value = found == null ? null! : Member.Of(found);
            return found != null;
        }

        /// <summary>Waits until all members see the same members.</summary>
        /// <param name="ct">Ends the wait.</param>
        /// <returns>
        /// Whether they do, and the hash of the members. False after a cancellation, and if the
        /// node is closed or has left.
        /// </returns>
        public async Task<(bool consensus, ulong topologyHash)> TopologyConsensus(
            CancellationToken ct)
        {
            try
            {
                using Consensus consensus = node.TopologyConsensus();
                Entry agreed = await consensus.WaitAsync(null, ct).ConfigureAwait(false);
                return (true, (uint)ClusterTopology.Parser.ParseFrom(agreed.Raw).TopologyHash);
            }
            catch (Exception error)
                when (error is OperationCanceledException || Values.HasLeft(error))
            {
                return (false, 0);
            }
        }
    }

    /// <content>Conversion of the library's members.</content>
    public sealed partial class Member
    {
        /// <summary>
        /// The tag of a node that names its kinds, separated by <c>|</c>: <c>kinds=user|order</c>.
        /// </summary>
        public const string KindsTag = "kinds";

        /// <summary>The address, as <c>host:port</c>.</summary>
        public string Address => Host + ":" + Port.ToString(CultureInfo.InvariantCulture);

        /// <summary>Calculates the hash of a set of members.</summary>
        /// <param name="members">The members, in any order. Only their ids count.</param>
        /// <returns>
        /// The hash, as <see cref="ClusterTopology.TopologyHash"/> has it for the same members:
        /// the low 32 bits of the library's hash, because that of Proto.Actor has 32.
        /// </returns>
        public static uint TopologyHash(IEnumerable<Member> members) =>
            (uint)Topology.HashOf(members.Select(member => member.Id));

        internal static Member Of(GossipMember member)
        {
            int colon = member.Address.LastIndexOf(':');
            Member result = new Member
            {
                Id = member.Id,
                Host = member.Address.Substring(0, colon),
                Port = int.Parse(
                    member.Address.AsSpan(colon + 1), NumberStyles.None,
                    CultureInfo.InvariantCulture),
            };
            if (member.Tags.TryGetValue(KindsTag, out string? kinds))
            {
                result.Kinds.Add(kinds.Split('|', StringSplitOptions.RemoveEmptyEntries));
            }
            return result;
        }
    }

    /// <content>Conversion of the library's topology.</content>
    public sealed partial class ClusterTopology
    {
        /// <summary>
        /// Ends when the members have changed, or the node has ended. Use it for work that is only
        /// right for these members.
        /// </summary>
        public CancellationToken? TopologyValidityToken { get; init; }

        internal static ClusterTopology Of(Topology topology, Node node)
        {
            ClusterTopology result = new ClusterTopology
            {
                TopologyHash = (uint)ulong.Parse(
                    topology.Hash, NumberStyles.HexNumber, CultureInfo.InvariantCulture),
                TopologyValidityToken = node.ValidityOf(topology),
            };
            IEnumerable<Member> Each(IEnumerable<GossipMember> members) =>
                members.Select(Member.Of);

            result.Members.Add(Each(topology.Members));
            result.Joined.Add(Each(topology.Joined));
            result.Left.Add(Each(topology.Left));
            result.Blocked.Add(topology.Banned.Select(member => member.Id));
            return result;
        }
    }
}
