// A program that compiles only with the project property ClusterGossipOldNames.
using System;
using System.Linq;
using System.Threading.Tasks;
using ClusterGossip;

namespace Shop
{
    internal static class Program
    {
        private static async Task Main()
        {
            using var node = new Node(new NodeSettings
            {
                ["bind"] = "127.0.0.1:0",
                ["id"] = "till",
                ["log_level"] = LogLevel.Error,
                ["heartbeat_interval"] = "10ms",
            });
            using Changes changes = node.Changes(
                new ChangeFilter { Kinds = Kind.EntryChanged, Key = GossipKeys.Heartbeat });
            node.SetStatistic("orders", 3);
            Cluster cluster = new ActorSystem(node).Cluster();
            Gossip gossip = cluster.Gossip;
            Member self = node.Self;
            changes.First(change => change.As<MemberHeartbeat>().ActorStatistics.ActorCount.Any());
            var heartbeats = await gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat);
            ActorStatistics statistics = heartbeats[self.Id].ActorStatistics;
            Console.WriteLine($"{self.Id} has {statistics.ActorCount["orders"]} orders");
        }
    }
}
