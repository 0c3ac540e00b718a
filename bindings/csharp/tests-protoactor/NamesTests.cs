using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Proto;
using Proto.Cluster;
using Proto.Cluster.Gossip;
using Proto.Remote;

namespace ClusterGossip.Tests
{
    /// <summary>
    /// Uses the names of Proto.Actor 1.8 with their types and the names of their parameters.
    /// A missing name fails the build.
    /// </summary>
    public sealed class NamesTests : Fixture
    {
        public void NoTypeOfTheBindingHasANameOfProtoActor() =>
            Check.Equal(new string[0], typeof(Node).Assembly.ExportedTypes
                .Where(type => type.Namespace == "ClusterGossip").Select(type => type.Name)
                .Intersect(typeof(ActorSystem).Assembly.ExportedTypes.Select(type => type.Name)));

        public async Task ClusterAndMembers()
        {
            ActorSystem system = new ActorSystem(Open(new NodeSettings { ["tags"] = "kinds=a|b" }));
            Cluster cluster = system.Cluster();
            MemberList list = cluster.MemberList;
            await Task.WhenAll(cluster.JoinedCluster, list.Started);
            Is<ActorSystem>(system, cluster.System);
            Is<string>(ClusterName, cluster.Config.ClusterName);
            Is<string>(system.Id, list.MemberId);
            Member self = list.Self;
            Is<string>(system.Address, self.Address);
            Is<string>("127.0.0.1", self.Host);
            Is<int>(int.Parse(system.Address.Split(':')[1]), self.Port);
            Is<RepeatedField<string>>(new[] { "a", "b" }, self.Kinds);
            Is<ImmutableHashSet<string>>(new[] { self.Id }, list.GetMembers());
            Is<Member[]>(new[] { self }, list.GetAllMembers());
            Is<Member[]>(new[] { self }, list.GetMembersByKind(kind: "b"));
            Is<Member[]>(new Member[0], list.GetOtherMembers());
            Is<bool>(true, list.ContainsMemberId(memberId: self.Id));
            Is<bool>(false, list.TryGetMember(memberId: "other", value: out Member _));
            BlockList blocks = cluster.Remote.BlockList;
            blocks.Block(memberIds: new[] { "other" }, reason: "test");
            Until("it is blocked", () => blocks.IsBlocked(memberId: "other"));
            Is<ImmutableHashSet<string>>(new[] { "other" }, blocks.BlockedMembers);
            await cluster.ShutdownAsync(graceful: true, reason: "test");
            await cluster.ShutdownCompleted;
        }

        public async Task StateAndConsensus()
        {
            ActorSystem system = new ActorSystem(Open());
            Gossiper gossip = system.Cluster().Gossip;
            Int32Value two = new Int32Value { Value = 2 };
            gossip.SetState(key: "a", value: two);
            await gossip.SetStateAsync(key: "b", value: two);
            ImmutableDictionary<string, Int32Value> all = await gossip.GetState<Int32Value>("a");
            Is<Int32Value>(two, all[system.Id]);
            ImmutableDictionary<string, GossipKeyValue> entries = await gossip.GetStateEntry("a");
            GossipKeyValue entry = entries[system.Id];
            Is<Any>(Any.Pack(two), entry.Value);
            Is<long>(entry.LocalTimestamp.ToUnixTimeMilliseconds(),
                entry.LocalTimestampUnixMilliseconds);
            Check.True(entry.Age < TimeSpan.FromDays(1), "the age");
            GossipState state = await gossip.GetStateSnapshot();
            GossipState.Types.GossipMemberState own = state.Members[system.Id];
            Is<long>(entry.SequenceNumber, own.Values["a"].SequenceNumber);

            IConsensusCheckDefinition<int> both = new ConsensusCheckBuilder<int>(
                    key: "a", getValue: any => any.Unpack<Int32Value>().Value)
                .InConsensusWith<Int32Value>(key: "b", getValue: x => x.Value);
            Is<(bool, int)>((true, 2), both.Check(state, ImmutableHashSet.Create(system.Id)));
            Is<IImmutableSet<string>>(new[] { "a" }, ConsensusCheckBuilder<int>
                .Create<Int32Value>(key: "a", getValue: x => x.Value).AffectedKeys);
            using IConsensusHandle<int>
                agreed = gossip.RegisterConsensusCheck(consensusDefinition: both),
                unset = gossip.RegisterConsensusCheck<Int32Value, int>("c", getValue: x => x.Value);
            Is<int>(2, (await agreed.TryGetConsensus(
                maxWait: Patience, cancellationToken: default)).value);
            Is<bool>(false,
                (await unset.TryGetConsensus(ct: CancellationTokens.WithTimeout(ms: 1))).consensus);
            Is<string>("cluster:left", GossipKeys.GracefullyLeft);
        }

        public async Task TopologyHasOneHashOf32BitsEverywhere()
        {
            Node node = Open();
            Cluster cluster = new ActorSystem(node).Cluster();
            ClusterTopology topology = null;
            GossipUpdate update = null;
            HashSet<Thread> threads = new HashSet<Thread>();
            EventStream events = cluster.System.EventStream;
            EventStreamSubscription<object> each =
                events.Subscribe(action: (object _) => threads.Add(Thread.CurrentThread));
            events.Subscribe<ClusterTopology>(action: found => topology = found);
            events.Subscribe<GossipUpdate>(
                predicate: found => found.Key == GossipKeys.Topology, found => update = found);
            string other = Open(node).Id;
            Until("both are listed", () => topology?.Members.Count == 2);
            uint hash = Member.TopologyHash(members: topology.Members);
            Is<ulong>((ulong)hash, topology.TopologyHash);
            Check.True(topology.Joined.Any(member => member.Id == other), "it has joined");
            Is<RepeatedField<Member>>(new Member[0], topology.Left);
            Is<RepeatedField<string>>(new string[0], topology.Blocked);
            Is<bool?>(false, topology.TopologyValidityToken?.IsCancellationRequested);
            Until("the update", () => update?.Value.Unpack<ClusterTopology>().TopologyHash == hash);
            (string memberId, string key, Any value, long _) = update;
            Is<Any>(value,
                (await cluster.Gossip.GetStateSnapshot()).Members[memberId].Values[key].Value);
            Is<ulong>((ulong)hash,
                (await cluster.Gossip.GetState<ClusterTopology>(key))[other].TopologyHash);
            Is<ulong>((ulong)hash, (await cluster.MemberList.TopologyConsensus(
                ct: CancellationTokens.WithTimeout(Patience))).topologyHash);
            each.Unsubscribe();
            Check.Equal(1, threads.Count, "threads of one handler");
        }

        private static void Is<T>(object expected, T found) => Check.Equal(expected, found);
    }
}
