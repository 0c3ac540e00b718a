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
            bool zones = false) => Rank(key, (count, tag, zones), true).Owners!;

        /// <inheritdoc cref="Owners(string, int, string, bool)"/>
        public IReadOnlyList<GossipMember> Owners(byte[] key, int count = 1, string? tag = null,
            bool zones = false) => Rank(key, (count, tag, zones), true).Owners!;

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
            Rank(key, (count, tag, zones), false).Place;

        /// <inheritdoc cref="OwnerPlace(string, int, string, bool)"/>
        public int OwnerPlace(byte[] key, int count = 1, string? tag = null, bool zones = false) =>
            Rank(key, (count, tag, zones), false).Place;

        /// <summary>Returns the list of the owners, or else this node's place.</summary>
        private (List<GossipMember>? Owners, int Place) Rank(object key,
            (int Count, string? Tag, bool Zones) choice, bool list, bool isRepeated = false)
        {
            Bytes bytes = key is string text
                ? Scratch.Current.Text(text, "the key", GossipStatus.InvalidKey)
                : (byte[])key;
            uint flags = choice.Zones ? Constants.OwnersZones : 0;
            (List<GossipMember>? owners, int place) = (null, 0);
            int status = list
                ? TryCalls.gossip_owners(this, bytes, choice.Count, choice.Tag, flags, out owners)
                : TryCalls.gossip_owns(this, bytes, choice.Count, choice.Tag, flags, out place);
            if (status == (int)GossipStatus.NotReady && !isRepeated)
            {
                if (OwnersLacking is EventHandler<string?> handler)
                {
                    Handlers.Raise(handler, this, choice.Tag, error =>
                        Dispatcher.Report("an OwnersLacking handler has failed", null, error));
                }
                return Rank(key, choice, list, true);
            }
            Errors.Check(status);
            return (owners, place);
        }
    }
}
