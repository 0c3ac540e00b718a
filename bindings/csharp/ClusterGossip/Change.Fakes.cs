using System;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Constructors for the tests of handlers.</content>
    public sealed partial class Change
    {
        /// <summary>Makes a change of an entry, for a test.</summary>
        /// <param name="kind">
        /// A kind that has an <see cref="Entry"/>. A deleted entry loses its value.
        /// </param>
        /// <param name="entry">The entry.</param>
        public Change(ChangeKind kind, Entry entry)
            : this(OneOf(WithEntry, kind, "an entry"), entry, 0)
        {
            stored = kind == ChangeKind.EntryDeleted ? NoValue : stored;
        }

        /// <summary>Makes a change of a view, for a test.</summary>
        /// <param name="view">What has happened to the entry.</param>
        /// <param name="entry">The entry.</param>
        public Change(ViewChange view, Entry entry)
            : this(view == ViewChange.Removed ? ChangeKind.EntryDeleted : ChangeKind.EntryChanged,
                entry, (int)view)
        {
        }

        /// <summary>Makes a change of a member, for a test.</summary>
        /// <param name="kind">One of <see cref="ChangeKind.Members"/>.</param>
        /// <param name="member">The member.</param>
        public Change(ChangeKind kind, GossipMember member)
            : this(OneOf(ChangeKind.Members, kind, "a member"))
        {
            Info = member ?? throw new ArgumentNullException(nameof(member));
            Member = member.Id;
            MemberStatus = member.Status;
            Generation = member.Generation;
            Age = member.StatusAge;
        }

        /// <summary>Makes a change of kind <see cref="ChangeKind.Topology"/>, for a test.</summary>
        /// <param name="topology">The topology.</param>
        public Change(Topology topology)
            : this(ChangeKind.Topology)
        {
            Topology = topology ?? throw new ArgumentNullException(nameof(topology));
            Code = topology.Members.Count;
            Text = topology.Hash;
            Seq = topology.Version;
        }

        /// <summary>Makes any other change, such as a new state or a warning, for a test.</summary>
        /// <param name="kind">The kind.</param>
        /// <param name="code">As <see cref="Code"/>.</param>
        /// <param name="text">As <see cref="Text"/>.</param>
        public Change(ChangeKind kind, int code = 0, string text = "")
        {
            Kind = kind;
            Code = code;
            Text = text ?? throw new ArgumentNullException(nameof(text));
            Member = Key = string.Empty;
            Conflated = 1;
            stored = NoValue;
        }

        private Change(ChangeKind kind, Entry entry, int code)
            : this(kind, code)
        {
            stored = (entry ?? throw new ArgumentNullException(nameof(entry))).Stored;
            Member = entry.Member;
            Key = entry.Key;
            Seq = entry.Seq;
            Generation = entry.Generation;
            Age = entry.Age;
            MemberStatus = entry.MemberStatus;
        }

        private static StoredValue NoValue => new StoredValue(ValueKind.None, string.Empty,
            Array.Empty<byte>(), 0, 0, MessageTypes.Shared);

        private static ChangeKind OneOf(ChangeKind mask, ChangeKind kind, string what) =>
            (kind & mask) != 0 && (kind & (kind - 1)) == 0
                ? kind
                : throw new ArgumentException(
                    "a change of " + what + " requires one kind from " + mask + ", not " + kind,
                    nameof(kind));
    }
}
