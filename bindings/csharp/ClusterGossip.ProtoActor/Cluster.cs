using System;
using System.Threading;
using System.Threading.Tasks;
using Proto.Cluster.Gossip;
using Proto.Remote;

namespace Proto.Cluster
{
    /// <summary>Settings of a cluster.</summary>
    /// <param name="ClusterName">The node's setting <c>cluster</c>.</param>
    public sealed record ClusterConfig(string ClusterName);

    /// <summary>The cluster, as the node of an <see cref="ActorSystem"/> sees it.</summary>
    public sealed class Cluster
    {
        // One wait for all callers, because each has its own queue.
        private readonly Lazy<Task> joined;
        private readonly TaskCompletionSource shutdown =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal Cluster(ActorSystem system)
        {
            joined = new Lazy<Task>(() => system.Node.WaitSyncedAsync(Timeout.InfiniteTimeSpan));
            System = system;
            Gossip = new Gossiper(system.Node);
            MemberList = new MemberList(system.Node);
            Config = new ClusterConfig(system.Node.Setting("cluster"));
            Remote = new NodeRemote(new BlockList(system.Node));
        }

        /// <summary>The settings.</summary>
        public ClusterConfig Config { get; }

        /// <summary>The remote, which has the block list.</summary>
        public IRemote Remote { get; }

        /// <summary>The actor system of this cluster.</summary>
        public ActorSystem System { get; }

        /// <summary>The state of all members.</summary>
        public Gossiper Gossip { get; }

        /// <summary>The present members.</summary>
        public MemberList MemberList { get; }

        /// <summary>A task that ends when this node's view of the cluster is complete.</summary>
        public Task JoinedCluster => joined.Value;

        /// <summary>A task that ends with <see cref="ShutdownAsync"/>.</summary>
        public Task ShutdownCompleted => shutdown.Task;

        /// <summary>Closes the node.</summary>
        /// <param name="graceful">
        /// True to leave the cluster first. With false, the node has crashed for the others.
        /// </param>
        /// <param name="reason">Not used.</param>
        /// <returns>A task that ends when the node is closed.</returns>
        public async Task ShutdownAsync(bool graceful = true, string reason = "")
        {
            if (graceful)
            {
                await System.Node.CloseAsync().ConfigureAwait(false);
            }
            else
            {
                // In this thread, because a handler may wait for the task: the node then knows that
                // it must not wait for that handler.
                System.Node.Kill();
            }
            shutdown.TrySetResult();
        }
    }
}
