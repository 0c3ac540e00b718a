using System;
using System.Collections.Generic;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>The present members as one set, as a node saw them at one time.</summary>
    public sealed class Topology
    {
        private readonly List<GossipMember> members = new List<GossipMember>();
        private readonly List<GossipMember> joined = new List<GossipMember>();
        private readonly List<GossipMember> left = new List<GossipMember>();
        private readonly List<GossipMember> banned = new List<GossipMember>();

        /// <summary>Makes a topology for a test. Loads the native library for the hash.</summary>
        /// <param name="members">The present members.</param>
        /// <param name="joined">Those of them that have come; null for none.</param>
        /// <param name="left">The members that are no longer present; null for none.</param>
        /// <param name="version">The version.</param>
        public Topology(IEnumerable<GossipMember> members, IEnumerable<GossipMember>? joined = null,
            IEnumerable<GossipMember>? left = null, ulong version = 1)
        {
            this.members.AddRange(members ?? throw new ArgumentNullException(nameof(members)));
            this.members.Sort((one, other) => string.CompareOrdinal(one.Id, other.Id));
            this.joined.AddRange(joined ?? Array.Empty<GossipMember>());
            this.left.AddRange(left ?? Array.Empty<GossipMember>());
            Version = version;
            GossipLibrary.Load();
            Hash = HashOf(this.members.ConvertAll(member => member.Id))
                .ToString("x16", System.Globalization.CultureInfo.InvariantCulture);
        }

        internal Topology(ulong version, string hash)
        {
            Version = version;
            Hash = hash;
        }

        /// <summary>
        /// Grows with each change of the set, at this node. Other nodes count differently.
        /// </summary>
        public ulong Version { get; }

        /// <summary>16 hex digits, the same at every member that sees the same members.</summary>
        public string Hash { get; }

        /// <summary>Present members, this node included, ordered by id.</summary>
        public IReadOnlyList<GossipMember> Members => members;

        /// <summary>
        /// Members that have come since the last change of kind <see cref="ChangeKind.Topology"/>;
        /// at first, since the subscription began. Empty for <see cref="Node.Topology"/>.
        /// </summary>
        public IReadOnlyList<GossipMember> Joined => joined;

        /// <summary>
        /// Members that are no longer present since then: dead, left, banned or restarted.
        /// </summary>
        public IReadOnlyList<GossipMember> Left => left;

        /// <summary>Banned members that the node knows.</summary>
        public IReadOnlyList<GossipMember> Banned => banned;

        /// <summary>Calculates the hash of any set of members, as in <see cref="Hash"/>.</summary>
        /// <param name="ids">The ids of the members, in any order.</param>
        /// <returns>The hash as a number.</returns>
        public static unsafe ulong HashOf(IEnumerable<string> ids)
        {
            ulong sum = 0;
            foreach (string id in ids ?? throw new ArgumentNullException(nameof(ids)))
            {
                fixed (byte* text = Scratch.Current.Terminated(0, id, "the member's id"))
                {
                    sum = unchecked(sum + Native.gossip_topology_id_hash(text));
                }
            }
            return sum;
        }

        /// <summary>Finds a present member by its id.</summary>
        /// <param name="id">The member's id.</param>
        /// <returns>The member; null if it is not present.</returns>
        public GossipMember? Member(string id) => members.Find(member => member.Id == id);

        /// <summary>Finds the present members with a tag.</summary>
        /// <param name="name">Name of the tag.</param>
        /// <param name="value">Value of the tag.</param>
        /// <returns>The members.</returns>
        public IReadOnlyList<GossipMember> Tagged(string name, string value)
        {
            return members.FindAll(
                member => member.Tags.TryGetValue(name, out string? tag) && tag == value);
        }

        /// <summary>Number and hash, for people.</summary>
        /// <returns>The text.</returns>
        public override string ToString() => members.Count + " members, " + Hash;

        internal void Add(ChangeKind kind, GossipMember member)
        {
            switch (kind)
            {
                case ChangeKind.MemberLeft:
                    left.Add(member);
                    return;
                case ChangeKind.MemberBanned:
                    banned.Add(member);
                    return;
                case ChangeKind.MemberJoined:
                    joined.Add(member);
                    break;
            }
            members.Add(member);
        }
    }
}
