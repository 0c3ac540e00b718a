// A program for Proto.Actor's gossip. It names nothing of Cluster Gossip, and must compile as it
// stands.
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Google.Protobuf.WellKnownTypes;
using Proto;
using Proto.Cluster;
using Proto.Cluster.Gossip;

namespace Shop
{
    internal sealed class Statistics
    {
        internal Statistics(ActorSystem system)
        {
            System = system;
        }

        private ActorSystem System { get; }

        /// <summary>The example from the documentation of Proto.Actor, word by word.</summary>
        internal async Task<List<string>> Read()
        {
            //get the heartbeat entry in the gossip state
            var memberHeartbeats = await System.Cluster().Gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat);

            //create a list with tuple (MemberId, Kind, Count)
            var stats = (from x in memberHeartbeats
                let memberId = x.Key
                from y in x.Value.ActorStatistics.ActorCount
                select (MemberId: memberId, Kind: y.Key, Count: y.Value))
                .ToList();

            return stats.Select(stat => stat.MemberId + " " + stat.Kind + " " + stat.Count)
                .ToList();
        }
    }

    internal sealed class Prices
    {
        private readonly Cluster cluster;
        private EventStreamSubscription<object> subscription;

        internal Prices(ActorSystem system)
        {
            cluster = system.Cluster();
        }

        internal async Task Publish(string version, int loaded)
        {
            cluster.Gossip.SetState("prices", new StringValue { Value = version });
            await cluster.Gossip.SetStateAsync("loaded", new Int32Value { Value = loaded });
            cluster.Gossip.SetKey("packed", Any.Pack(new StringValue { Value = version }));
        }

        internal IConsensusHandle<string> Version() =>
            cluster.Gossip.RegisterConsensusCheck<StringValue, string>("prices", x => x.Value);

        internal IConsensusHandle<int> Length() =>
            cluster.Gossip.RegisterConsensusCheck(ConsensusCheckBuilder<int>
                .Create<StringValue>("prices", x => x.Value.Length)
                .InConsensusWith<Int32Value>("loaded", x => x.Value));

        internal async Task<(bool, T)> Soon<T>(IConsensusHandle<T> handle) =>
            await handle.TryGetConsensus(TimeSpan.FromMilliseconds(10), CancellationToken.None);

        internal void Follow(Action<string> changed) =>
            subscription = cluster.System.EventStream.Subscribe<GossipUpdate>(
                update => update.Key == "prices",
                update =>
                    changed(update.MemberId + " " + update.Value.Unpack<StringValue>().Value));

        internal void Unfollow() => cluster.System.EventStream.Unsubscribe(subscription);
    }

    internal sealed class Partitions
    {
        // The name of older versions.
        private static readonly Gossiper.ConsensusCheckBuilder<ulong> Ready =
            Gossiper.ConsensusCheckBuilder<ulong>
                .Create<ClusterTopology>(GossipKeys.Topology, topology => topology.TopologyHash)
                .InConsensusWith<UInt64Value>("ready", ready => ready.Value);

        private readonly Cluster cluster;
        private readonly Func<ClusterTopology, Task> move;
        private ulong hash;

        internal Partitions(ActorSystem system, Func<ClusterTopology, Task> move)
        {
            cluster = system.Cluster();
            this.move = move;
            system.EventStream.Subscribe<ClusterTopology>(async e => await Rebalance(e));
        }

        internal async Task<bool> AreReady()
        {
            using var handle = cluster.Gossip.RegisterConsensusCheck(Ready);
            var (consensus, _) = await handle.TryGetConsensus(CancellationTokens.FromSeconds(60));
            return consensus;
        }

        private async Task Rebalance(ClusterTopology topology)
        {
            var next = Member.TopologyHash(topology.Members);
            if (next == hash)
            {
                return;
            }
            hash = next;
            await move(topology);
            await cluster.Gossip.SetStateAsync("ready", new UInt64Value { Value = hash });
        }
    }
}
