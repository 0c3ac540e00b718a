using System;
using System.Collections.Generic;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>The members that a key belongs to.</content>
    public sealed partial class Node : IKeyOwners
    {
        /// <summary>Reports that the owners of some keys may have changed.</summary>
        public event EventHandler<Change>? OwnersChanged
        {
            add => AddHandler(value, ChangeKind.Owners);
            remove => RemoveHandler(value, ChangeKind.Owners);
        }

        /// <summary>
        /// Gets the tag of a question for owners that would fail as not ready, on its thread. The
        /// question is then repeated once, so a node that drains can take its weight back.
        /// </summary>
        public event EventHandler<string?>? OwnersLacking;

        /// <summary>Reads the owners of a key, the first one first.</summary>
        /// <param name="key">Any text, which counts as its UTF-8, or any bytes.</param>
        /// <param name="count">Number of owners. There are fewer with fewer members.</param>
        /// <param name="tag">Only members with this tag own keys, as <c>role=web</c>.</param>
        /// <param name="zones">Spread the owners over zones.</param>
        /// <exception cref="GossipException">
        /// <see cref="GossipStatus.NotReady"/>: not synced, or fewer owners than <c>owners_min</c>.
        /// </exception>
        public IReadOnlyList<GossipMember> Owners(string key, int count = 1, string? tag = null,
            bool zones = false) =>
            Packed.Members(Rank(Scratch.Current.Key(key, out int n), n, (count, tag, zones), true));

        /// <inheritdoc cref="Owners(string, int, string, bool)"/>
        public IReadOnlyList<GossipMember> Owners(byte[] key, int count = 1, string? tag = null,
            bool zones = false) => Packed.Members(Rank(key, null, (count, tag, zones), true));

        /// <summary>Whether this node is among the owners of a key.</summary>
        /// <inheritdoc cref="Owners(string, int, string, bool)"/>
        public bool Owns(string key, int count = 1, string? tag = null, bool zones = false) =>
            OwnerPlace(key, count, tag, zones) != 0;

        /// <inheritdoc cref="Owns(string, int, string, bool)"/>
        public bool Owns(byte[] key, int count = 1, string? tag = null, bool zones = false) =>
            OwnerPlace(key, count, tag, zones) != 0;

        /// <summary>This node's place among the owners of a key, from 1; 0 if it is none.</summary>
        /// <inheritdoc cref="Owners(string, int, string, bool)"/>
        public int OwnerPlace(string key, int count = 1, string? tag = null, bool zones = false) =>
            (int)Rank(Scratch.Current.Key(key, out int n), n, (count, tag, zones), false);

        /// <inheritdoc cref="OwnerPlace(string, int, string, bool)"/>
        public int OwnerPlace(byte[] key, int count = 1, string? tag = null, bool zones = false) =>
            (int)Rank(key, null, (count, tag, zones), false);

        /// <summary>Returns the native list of the owners, or else this node's place.</summary>
        private unsafe IntPtr Rank(byte[] key, int? length,
            (int Count, string? Tag, bool Zones) choice, bool list, bool isRepeated = false)
        {
            _ = key ?? throw new ArgumentNullException(nameof(key));
            UIntPtr size = (UIntPtr)(length ?? key.Length), count = Size(choice.Count, "count");
            uint flags = choice.Zones ? Constants.OwnersZones : 0;
            IntPtr found;
            fixed (byte* k = key, t = Utf8.Terminated("the tag", choice.Tag))
            {
                int status = list
                    ? Native.gossip_owners(handle.Id, k, size, count, t, flags, &found)
                    : Native.gossip_owns(handle.Id, k, size, count, t, flags, (UIntPtr*)&found);
                if (status == (int)GossipStatus.NotReady && !isRepeated)
                {
                    // A handler may use the buffer of the thread.
                    key = (byte[])key.Clone();
                    OwnersLacking?.Invoke(this, choice.Tag);
                    return Rank(key, length, choice, list, true);
                }
                GC.KeepAlive(this);
                Errors.CheckOwners(status, handle.Id, count, t);
            }
            return found;
        }

        private static UIntPtr Size(int number, string name) => number >= 0
            ? (UIntPtr)number
            : throw new ArgumentOutOfRangeException(name, number, name + " must not be negative");
    }
}
