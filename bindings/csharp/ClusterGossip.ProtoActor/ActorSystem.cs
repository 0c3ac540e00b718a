using System;

namespace Proto
{
    /// <summary>
    /// A node of Cluster Gossip under the names of Proto.Actor. It has no actors, and does not own
    /// the node: dispose of the node yourself, or call <see cref="Cluster.Cluster.ShutdownAsync"/>.
    /// </summary>
    public sealed class ActorSystem
    {
        private readonly Cluster.Cluster cluster;

        /// <summary>Wraps an open node.</summary>
        /// <param name="node">The node.</param>
        public ActorSystem(ClusterGossip.Node node)
        {
            Node = node ?? throw new ArgumentNullException(nameof(node));
            cluster = new Cluster.Cluster(this);
            EventStream = new EventStream(node, cluster.Remote.BlockList);
        }

        /// <summary>The node, for what Proto.Actor does not have.</summary>
        public ClusterGossip.Node Node { get; }

        /// <summary>The member id of the node.</summary>
        public string Id => Node.Id;

        /// <summary>The address of the node, as <c>host:port</c>.</summary>
        public string Address => Node.Address;

        /// <summary>Delivers what happens in the cluster.</summary>
        public EventStream EventStream { get; }

        /// <summary>Returns the cluster of the node.</summary>
        /// <returns>The same object in each call.</returns>
        public Cluster.Cluster Cluster() => cluster;

        /// <summary>Returns the remote of the node, which has its block list.</summary>
        /// <returns>The same object in each call.</returns>
        public Remote.IRemote Remote() => cluster.Remote;
    }
}
