using System;
using System.Collections.Generic;

namespace ClusterGossip
{
    /// <summary>A member of the cluster, as this node saw it when it was read. Immutable.</summary>
    public sealed partial class GossipMember
    {
        /// <summary>Makes a member for a fake <see cref="INode"/>.</summary>
        /// <param name="id">The member's id.</param>
        /// <param name="address">The member's address.</param>
        /// <param name="status">The member's status.</param>
        /// <param name="isSelf">Whether the member is the node itself.</param>
        /// <param name="tags">The member's tags; null for none.</param>
        public GossipMember(string id, string address, MemberStatus status = MemberStatus.Alive,
            bool isSelf = false, IReadOnlyDictionary<string, string>? tags = null)
        {
            Id = id;
            Name = string.Empty;
            Generation = 1;
            Address = address;
            Status = status;
            IsSelf = isSelf;
            Tags = tags ?? new Dictionary<string, string>();
        }

        /// <summary>The member's id.</summary>
        public string Id { get; }

        /// <summary>
        /// The member's name for people, as <c>db1/4242</c> (setting <c>name</c>). Not unique, and
        /// may be empty.
        /// </summary>
        public string Name { get; }

        /// <summary>
        /// The member's generation. A later start of the same member id has a higher one.
        /// </summary>
        public ulong Generation { get; }

        /// <summary>
        /// The address at which other members reach it, as <c>10.0.0.7:4711</c> or
        /// <c>[::1]:4711</c>.
        /// </summary>
        public string Address { get; }

        /// <summary>The member's status when it was read.</summary>
        public MemberStatus Status { get; }

        /// <summary>Whether the member is the node from which it was read.</summary>
        public bool IsSelf { get; }

        /// <summary>
        /// Time for which this node had seen the member with its status when it was read.
        /// </summary>
        public TimeSpan StatusAge { get; }

        /// <summary>
        /// The smoothed round-trip time to the member; null if none was measured.
        /// </summary>
        public TimeSpan? Rtt { get; }

        /// <summary>The member's tags: values by name.</summary>
        public IReadOnlyDictionary<string, string> Tags { get; }

        /// <summary>Name, id, address and status, for people.</summary>
        /// <returns>The text.</returns>
        public override string ToString()
        {
            return (Name.Length == 0 ? Id : Name + " (" + Id + ")") + " at " + Address + ": "
                + Status;
        }
    }
}
