using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip.Compat
{
    /// <summary>
    /// A node under the names of Proto.Actor, so that code for its gossip needs few changes:
    /// <c>await System.Cluster().Gossip.GetState&lt;MemberHeartbeat&gt;(GossipKeys.Heartbeat)</c>.
    /// </summary>
    /// <remarks>
    /// It has no actors, and does not own the node: dispose of the node yourself.
    /// </remarks>
    public sealed class ActorSystem
    {
        private readonly Cluster cluster;

        /// <summary>Wraps an open node.</summary>
        /// <param name="node">The node.</param>
        public ActorSystem(Node node)
        {
            if (node == null)
            {
                throw new ArgumentNullException(nameof(node));
            }
            cluster = new Cluster(this, node);
        }

        /// <summary>Returns the cluster of the node.</summary>
        /// <returns>The same object in each call.</returns>
        public Cluster Cluster() => cluster;
    }

    /// <summary>The cluster, as the node of an <see cref="ActorSystem"/> sees it.</summary>
    public sealed class Cluster
    {
        internal Cluster(ActorSystem system, Node node)
        {
            System = system;
            Node = node;
            Gossip = new Gossip(node);
        }

        /// <summary>The actor system of this cluster.</summary>
        public ActorSystem System { get; }

        /// <summary>The node, for everything besides the gossip.</summary>
        public Node Node { get; }

        /// <summary>The state of all members.</summary>
        public Gossip Gossip { get; }
    }

    /// <summary>The state of all members, under the names of Proto.Actor.</summary>
    public sealed class Gossip
    {
        private readonly Node node;

        internal Gossip(Node node)
        {
            this.node = node;
        }

        /// <summary>
        /// Reads the values of all present members under a key. Never waits for the network.
        /// </summary>
        /// <typeparam name="T">
        /// A plain type (<c>byte[]</c>, <c>string</c>, <c>bool</c>, <c>long</c>, <c>double</c>,
        /// <see cref="Message"/>) or a type registered in <see cref="MessageTypes"/>, such as
        /// <see cref="MemberHeartbeat"/>.
        /// </typeparam>
        /// <param name="key">The key: one of <see cref="GossipKeys"/> or one of your own.</param>
        /// <returns>
        /// A completed task with values by member id. Values of another type are left out. Under
        /// <see cref="GossipKeys.Heartbeat"/>, a member without statistics has an empty heartbeat.
        /// </returns>
        /// <exception cref="NotSupportedException">The type is not registered.</exception>
        public Task<IReadOnlyDictionary<string, T>> GetState<T>(string key)
        {
            IReadOnlyDictionary<string, T> found = node.GetValues<T>(key);
            return Task.FromResult(key == GossipKeys.Heartbeat ? WithAllMembers(found) : found);
        }

        /// <summary>Sets one of this node's entries to a message.</summary>
        /// <param name="key">A key that is not reserved.</param>
        /// <param name="value">The type URL and the encoded message.</param>
        /// <exception cref="GossipException">
        /// As for <see cref="Node.Set(string, Message, TimeSpan?, bool)"/>.
        /// </exception>
        public void SetKey(string key, Message value) => node.Set(key, value);

        /// <summary>Sets one of this node's entries to a value.</summary>
        /// <typeparam name="T">The type, as for <see cref="GetState{T}"/>.</typeparam>
        /// <param name="key">A key that is not reserved.</param>
        /// <param name="value">The value.</param>
        /// <exception cref="NotSupportedException">The type is not registered.</exception>
        /// <exception cref="GossipException">
        /// As for <see cref="Node.Set(string, Message, TimeSpan?, bool)"/>.
        /// </exception>
        public void SetKey<T>(string key, T value) => node.SetValue(key, value);

        /// <summary>Adds members that send no heartbeat, because Proto.Actor lists all.</summary>
        private Dictionary<string, T> WithAllMembers<T>(IReadOnlyDictionary<string, T> found)
        {
            Dictionary<string, T> all = new Dictionary<string, T>(StringComparer.Ordinal);
            StoredValue empty = NewValue.Of(new MemberHeartbeat(), MessageTypes.Shared)
                .ToStored(node.Codecs);
            foreach (GossipMember member in node.Members())
            {
                if (found.ContainsKey(member.Id))
                {
                    all[member.Id] = found[member.Id];
                }
                else if (empty.TryAs(empty.ToObject(), out T value))
                {
                    all[member.Id] = value;
                }
            }
            return all;
        }
    }

    /// <summary>Reserved keys, which only the library writes.</summary>
    public static class GossipKeys
    {
        /// <summary>
        /// A hash of the present members. <see cref="ChangeKind.Topology"/> reports its changes.
        /// </summary>
        public const string Topology = "cluster:topology";

        /// <summary>
        /// The host's statistics as a <see cref="MemberHeartbeat"/>. Set them with
        /// <see cref="Node.SetStatistic"/>.
        /// </summary>
        public const string Heartbeat = "cluster:heartbeat";

        /// <summary>Set by a member that leaves.</summary>
        public const string Left = "cluster:left";

        /// <summary>
        /// The bans that the member has set or lifted. Read them with <see cref="Node.GetBans"/>.
        /// </summary>
        public const string Banned = "cluster:banned";
    }
}
