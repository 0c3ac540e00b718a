using System;
using System.Collections.Generic;
using System.Linq;
using ClusterGossip.Compat;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>
    /// Selects the changes that a subscription reports. By default, all changes of entries.
    /// </summary>
    public sealed class ChangeFilter
    {
        /// <summary>Makes a filter for all changes of entries.</summary>
        public ChangeFilter()
        {
            Kinds = ChangeKind.Entries;
        }

        /// <summary>
        /// The kinds of change, as a mask. Default: <see cref="ChangeKind.Entries"/>.
        /// </summary>
        public ChangeKind Kinds { get; set; }

        /// <summary>
        /// Only entries with this key. Cannot be combined with <see cref="Prefix"/>. Changes of
        /// reserved keys, which begin with <c>cluster:</c> (<see cref="GossipKeys"/>), are reported
        /// only if the key or prefix begins so.
        /// </summary>
        public string? Key { get; set; }

        /// <summary>Only entries whose keys begin with this prefix.</summary>
        public string? Prefix { get; set; }

        /// <summary>Only changes about the member with this id.</summary>
        public string? Member { get; set; }

        /// <summary>
        /// Begin with everything that exists, as joined members and changed entries, followed by
        /// <see cref="ChangeKind.InitialDone"/>. No change is lost or repeated.
        /// </summary>
        public bool Initial { get; set; }

        /// <summary>Leave out this node's own entries and membership.</summary>
        public bool NoSelf { get; set; }

        /// <summary>
        /// Make the changes of entries add up to what <see cref="Node.Get(string, bool)"/> returns:
        /// an entry also goes and returns with its owner. <see cref="Change.View"/> says what
        /// happened. Implies <see cref="Initial"/>.
        /// </summary>
        public bool View { get; set; }

        /// <summary>The entries are the shared values: one for each key, whoever writes.</summary>
        public bool Shared { get; set; }

        /// <summary>Only <see cref="ChangeKind.Owners"/> among the members with this tag.</summary>
        public string? OwnersTag { get; set; }

        /// <summary>
        /// Any object that names a group. Synchronous handlers with equal groups share one thread:
        /// they run one at a time, and must not wait for each other.
        /// </summary>
        /// <remarks>
        /// With null, the handler gets its own thread. While a node has 64 such handlers, further
        /// ones form one group. Asynchronous handlers and enumerations ignore this property.
        /// </remarks>
        public object? HandlerGroup { get; set; }

        /// <summary>
        /// Positions at which journals continue, by member id: the <see cref="Change.Seq"/> of the
        /// last entry that you have handled. Null: none.
        /// </summary>
        public IReadOnlyDictionary<string, ulong>? After { get; set; }

        /// <summary>
        /// How to merge the values under the key, which are reported then; null: not.
        /// </summary>
        internal Merge? Merge { get; set; }

        /// <summary>If set, these are the flags of a listener, and the key is its topic.</summary>
        internal uint? Listen { get; set; }

        /// <summary>If set, only changes of the instances of this service.</summary>
        internal string? Service { get; set; }

        /// <summary>
        /// Only changes of this native watch: a consensus or a delivery. 0 for those of a node.
        /// </summary>
        internal ulong Watch { get; set; }

        /// <summary>
        /// The object that ends the watch when it is collected. Not before its changes are.
        /// </summary>
        internal object? WatchOwner { get; set; }

        /// <summary>
        /// Subscribes a queue to these changes of a node. Returns the id of the native
        /// subscription, or 0 if the exit of the process has closed the node: no change will come
        /// then.
        /// </summary>
        internal ulong Subscribe(Node node, ulong queue, ulong tag)
        {
            if (Listen != null)
            {
                return Calls.gossip_listen_queue(node, Key!, Listen.Value, queue, tag);
            }
            if (Service != null)
            {
                return Calls.gossip_service_queue(node, Service, queue, tag);
            }
            if (Watch != 0)
            {
                return Calls.gossip_watch_subscribe_queue(Watch, (uint)Kinds, queue, tag);
            }
            // A mask of all kinds, which has Merged too, stands for those of a plain subscription.
            bool hasOwners = (Kinds & (ChangeKind.Owners | ChangeKind.Merged)) == ChangeKind.Owners;
            if (hasOwners || OwnersTag != null)
            {
                return SubscribeOwners(node, queue, tag);
            }
            if (Key != null && Prefix != null)
            {
                throw new ArgumentException("set either Key or Prefix, not both");
            }
            uint flags = (Initial ? Constants.SubInitial : 0) | (NoSelf ? Constants.SubNoSelf : 0)
                | (Prefix != null ? Constants.SubPrefix : 0) | (View ? Constants.SubView : 0)
                | (Shared ? Constants.SubShared : 0);
            string positions = After == null
                ? string.Empty
                : string.Concat(After.Select(one => one.Value + " " + one.Key + "\n"));
            return Merge != null
                ? Calls.gossip_merge_queue(node, Key!, (int)Merge.Value, queue, tag)
                : Calls.gossip_subscribe_queue_with(node, (uint)Kinds, Member, Key ?? Prefix, flags,
                    positions, queue, tag);
        }

        private ulong SubscribeOwners(Node node, ulong queue, ulong tag)
        {
            if (Kinds != ChangeKind.Owners || (Key ?? Prefix ?? Member) != null || After != null
                || Initial || NoSelf || View || Shared)
            {
                throw new ArgumentException("changes of owners need a filter of their own: set "
                    + "Kinds to ChangeKind.Owners alone, and select only by OwnersTag");
            }
            return Calls.gossip_owners_queue(node, OwnersTag, queue, tag);
        }
    }
}
