using System.Threading.Tasks;
using ClusterGossip;
using ClusterGossip.Tests;
using Proto.Cluster;
using Proto.Cluster.Gossip;

namespace Proto.Tests
{
    /// <summary>Tests Proto.Actor's query for the heartbeats.</summary>
    public sealed class HeartbeatTests : Fixture
    {
        public async Task QueryListsEachPresentMember()
        {
            Node busy = Open(new NodeSettings { ["heartbeat_interval"] = "50ms" });
            Node idle = Open(busy);
            busy.WaitForMembers(2, Patience);
            busy.SetStatistic("user", 2);
            Until("it is published", () => busy.GetOwn(GossipKeys.Heartbeat) != null);
            Gossiper gossip = new ActorSystem(busy).Cluster().Gossip;
            var all = await gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat);
            Check.Equal(2L, all[busy.Id].ActorStatistics.ActorCount["user"]);
            Check.Equal(0, all[idle.Id].ActorStatistics.ActorCount.Count);
            Check.Equal(0L,
                (await gossip.GetStateEntry(GossipKeys.Heartbeat))[idle.Id].SequenceNumber);
            idle.Dispose();
            Until("it has left", () => busy.Members().Count == 1);
            Check.Equal(new[] { busy.Id },
                (await gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat)).Keys);
        }
    }
}
