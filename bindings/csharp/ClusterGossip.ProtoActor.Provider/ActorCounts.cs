using System;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;
using Proto.Cluster;
using Proto.Cluster.Gossip;

namespace ClusterGossip.ProtoActor.Provider
{
    /// <summary>Copies a member's actor counts to its node, for other processes to read.</summary>
    internal static class ActorCounts
    {
        // Proto.Actor has no event for a count. The node sends only counts that have changed.
        private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

        /// <summary>Runs until the cluster or the node stops.</summary>
        internal static async Task PublishAsync(Node node, Cluster cluster)
        {
            bool IsRunning() => !node.IsDisposed && !cluster.MemberList.Stopping
                && !cluster.System.Shutdown.IsCancellationRequested;
            bool isFailing = false;
            while (IsRunning())
            {
                try
                {
                    await Task.Delay(PollInterval, cluster.System.Shutdown).ConfigureAwait(false);
                    await CopyAsync(node, cluster).ConfigureAwait(false);
                    isFailing = false;
                }
                catch (Exception error)
                {
                    // For example, Proto.Actor's gossip actor is too busy to answer in time.
                    if (!isFailing && IsRunning())
                    {
                        GossipProvider.Log(LogLevel.Warning,
                            "Cannot publish the actor counts: " + error.Message, error);
                    }
                    isFailing = true;
                }
            }
        }

        private static async Task CopyAsync(Node node, Cluster cluster)
        {
            var all = await cluster.Gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat)
                .ConfigureAwait(false);
            if (all.TryGetValue(cluster.System.Id, out MemberHeartbeat? own))
            {
                foreach (var (kind, count) in own.ActorStatistics.ActorCount)
                {
                    node.SetStatistic(kind, count);
                }
            }
        }
    }
}
