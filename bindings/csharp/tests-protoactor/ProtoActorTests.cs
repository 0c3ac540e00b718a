using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using ClusterGossip.Tests;
using Google.Protobuf.WellKnownTypes;
using Proto.Cluster;
using Proto.Cluster.Gossip;
using Proto.Remote;
using Shop;

namespace Proto.Tests
{
    /// <summary>Runs code for Proto.Actor's gossip.</summary>
    public sealed class ProtoActorTests : Fixture
    {
        public async Task HeartbeatsAreReadAsInTheDocumentation()
        {
            Node node = Open(new NodeSettings { ["heartbeat_interval"] = "50ms" });
            node.SetStatistic("user", 2);
            Statistics statistics = new Statistics(new ActorSystem(node));
            Until("the heartbeat is there", () => statistics.Read().Result.Count == 1);
            Check.Equal(new[] { node.Id + " user 2" }, await statistics.Read());
        }

        public async Task MembersReachAndLoseConsensus()
        {
            Node[] nodes = Pair();
            Prices first = new Prices(new ActorSystem(nodes[0]));
            Prices second = new Prices(new ActorSystem(nodes[1]));
            using (IConsensusHandle<string> version = first.Version())
            using (IConsensusHandle<int> length = first.Length())
            {
                Check.Equal((false, 0), await first.Soon(length));
                await first.Publish("abc", 3);
                Check.Equal((false, (string)null), await first.Soon(version));
                await second.Publish("abc", 3);
                Check.Equal((true, "abc"), await InTime(version.TryGetConsensus(default)));
                Check.Equal((true, 3), await InTime(length.TryGetConsensus(default)));
                await second.Publish("xyz", 3);
                Until("they differ", () => !first.Soon(version).Result.Item1);
                Check.Equal((true, 3), await InTime(length.TryGetConsensus(default)));
                // A message of another type has no value, not 0.
                new ActorSystem(nodes[0]).Cluster().Gossip.SetState("loaded", new StringValue());
                Check.Equal((false, 0), await first.Soon(length));
            }
        }

        public async Task ConsensusOnValuesWithEquality()
        {
            Gossiper gossip = new ActorSystem(Open()).Cluster().Gossip;
            gossip.SetState("key", new StringValue { Value = "ab" });
            using (IConsensusHandle<(char, int)> handle =
                gossip.RegisterConsensusCheck<StringValue, (char, int)>(
                    "key", value => (value.Value[0], value.Value.Length)))
            {
                Check.Equal((true, ('a', 2)), await InTime(handle.TryGetConsensus(default)));
            }
        }

        public async Task OwnDefinitionWaitsForAllMembers()
        {
            Gossiper[] both =
                Pair().Select(node => new ActorSystem(node).Cluster().Gossip).ToArray();
            using IConsensusHandle<int> handle = both[0].RegisterConsensusCheck(new SameNumber());
            both[0].SetState("number", new Int32Value());
            Check.Equal((false, 0), await InTime(handle.TryGetConsensus(TimeSpan.Zero, default)));
            Task<(bool, int)> waiting = handle.TryGetConsensus(default);
            both[0].SetState("number", new Int32Value { Value = 2 });
            both[1].SetState("number", new Int32Value { Value = 2 });
            Check.Equal((true, 2), await InTime(waiting));
            both[0].SetState("number", new Int32Value { Value = 3 });
            waiting = handle.TryGetConsensus(default);
            handle.Dispose();
            Check.Equal((false, 0), await InTime(waiting));
        }

        public async Task BlockedMemberIsReportedAndUnlisted()
        {
            Node[] nodes = Pair();
            ActorSystem system = new ActorSystem(nodes[0]);
            ConcurrentQueue<MemberBlocked> events = new ConcurrentQueue<MemberBlocked>();
            system.EventStream.Subscribe<MemberBlocked>(events.Enqueue);
            BlockList list = system.Cluster().Remote.BlockList;
            list.Block(new[] { nodes[1].Id }, "slow");
            Check.True(list.IsBlocked(nodes[1].Id) && !list.IsBlocked(system.Id), "one is blocked");
            Until("it is reported", () => events.Contains(new MemberBlocked(nodes[1].Id, "slow")));
            Until("it is unlisted", () => system.Cluster().MemberList.GetMembers().Count == 1);
            Check.Equal(ClusterName, system.Cluster().Config.ClusterName);
            Check.True(!system.Cluster().ShutdownCompleted.IsCompleted, "it runs");
            await system.Cluster().ShutdownAsync();
            await InTime(system.Cluster().ShutdownCompleted);
        }

        public void FailureOfAnAsyncVoidHandlerIsReported()
        {
            Node[] nodes = Pair();
            ConcurrentQueue<string> failures = new ConcurrentQueue<string>();
            nodes[0].HandlerFailed += (sender, it) => failures.Enqueue(it.Exception.Message);
            new ActorSystem(nodes[0]).EventStream.Subscribe(new Action<GossipUpdate>(async _ =>
            {
                await Task.Yield();
                throw new InvalidOperationException("late");
            }));
            nodes[1].Set("number", 1);
            Until("it is reported", () => failures.Contains("late"));
        }

        public async Task StateIsReadWithItsAge()
        {
            Node[] nodes = Pair();
            ActorSystem system = new ActorSystem(nodes[0]);
            await new Prices(new ActorSystem(nodes[1])).Publish("abc", 3);
            Until("it arrives", () => nodes[0].Get("packed").Count == 1);
            GossipKeyValue entry =
                (await system.Cluster().Gossip.GetStateEntry("packed"))[nodes[1].Id];
            Check.Equal("abc", entry.Value.Unpack<StringValue>().Value);
            Check.Equal((long)nodes[0].Get(nodes[1].Id, "packed").Seq, entry.SequenceNumber);
            Check.True(entry.Age < Patience, "the age");
            GossipState state = await system.Cluster().Gossip.GetStateSnapshot();
            Check.Equal("abc",
                state.Members[nodes[1].Id].Values["prices"].Value.Unpack<StringValue>().Value);
            Check.Equal(0, (await system.Cluster().Gossip.GetState<Int32Value>("prices")).Count);
            Check.Equal("cluster:left", GossipKeys.GracefullyLeft);
        }

        public async Task EventsReportUpdatesAndTopologies()
        {
            Node[] nodes = Pair();
            ActorSystem system = new ActorSystem(nodes[0]);
            using (BlockingCollection<string> updates = new BlockingCollection<string>())
            using (BlockingCollection<ClusterTopology> topologies =
                new BlockingCollection<ClusterTopology>())
            {
                Prices following = new Prices(system);
                following.Follow(updates.Add);
                system.EventStream.Subscribe<ClusterTopology>(topologies.Add);
                await new Prices(system).Publish("own", 3);
                await new Prices(new ActorSystem(nodes[1])).Publish("abc", 3);
                Check.True(updates.TryTake(out string update, Patience), "an update comes");
                Check.Equal(nodes[1].Id + " abc", update);
                following.Unfollow();
                nodes[1].Dispose();
                ClusterTopology topology;
                do
                {
                    Check.True(topologies.TryTake(out topology, Patience), "a topology comes");
                }
                while (topology.Members.Count != 1);
                Check.Equal(new[] { nodes[1].Id }, topology.Left.Select(member => member.Id));
                Check.True(!topology.TopologyValidityToken.Value.IsCancellationRequested, "valid");
            }
        }

        public async Task AsynchronousHandlersFollowTheTopology()
        {
            Node[] nodes = Pair();
            Partitions[] all = nodes
                .Select(node => new Partitions(new ActorSystem(node), _ => Task.Delay(1)))
                .ToArray();
            // A member that comes after the subscriptions, so that both get an event.
            Node third = Open(nodes[0]);
            third.WaitForMembers(3, Patience);
            Cluster.Cluster cluster = new ActorSystem(third).Cluster();
            cluster.Gossip.SetState("ready", new UInt64Value
            {
                Value = Member.TopologyHash(cluster.MemberList.GetAllMembers()),
            });
            // The hash that the programs calculate is the one that the library publishes.
            Check.Equal(new[] { true, true },
                await InTime(Task.WhenAll(all.Select(each => each.AreReady()))));
        }

        public void FailedAsynchronousHandlerIsReported()
        {
            Node[] nodes = Pair();
            using (BlockingCollection<string> failures = new BlockingCollection<string>())
            {
                nodes[0].HandlerFailed += (sender, failed) =>
                    failures.Add(failed.Exception.Message);
                new ActorSystem(nodes[0]).EventStream.Subscribe<GossipUpdate>(async update =>
                {
                    await Task.Yield();
                    throw new InvalidOperationException("no " + update.Key);
                });
                nodes[1].Set("first", 1);
                Check.True(failures.TryTake(out string failure, Patience), "it is reported");
                Check.Equal("no first", failure);
                nodes[1].Set("second", 2);
                Check.True(failures.TryTake(out failure, Patience), "the next event comes");
                Check.Equal("no second", failure);
            }
        }

        public async Task AsynchronousHandlerEndsItsSubscription()
        {
            Node[] nodes = Pair();
            EventStream events = new ActorSystem(nodes[0]).EventStream;
            TaskCompletionSource<bool> waits = new TaskCompletionSource<bool>();
            TaskCompletionSource<bool> ended = new TaskCompletionSource<bool>();
            EventStreamSubscription<object> subscription = null;
            int calls = 0;
            subscription = events.Subscribe(async (object update) =>
            {
                calls++;
                // Events of another queue wait for this handler now.
                await waits.Task;
                events.Unsubscribe(subscription);
                ended.SetResult(true);
            });
            nodes[1].Set("key", 1);
            nodes[1].SetStatistic("user", 2);
            Until("both are there", () => nodes[0].Get("key").Count == 1
                && nodes[0].Get(GossipKeys.Heartbeat).ContainsKey(nodes[1].Id));
            waits.SetResult(true);
            await InTime(ended.Task);
            Check.Equal(1, calls);
        }

        public void TopologyHashEqualsThatOfTheLibrary()
        {
            // XXH3 has another form for each of these ranges of lengths.
            int[] lengths = { 1, 3, 4, 8, 9, 16, 17, 33, 65, 97, 128, 129, 144, 240, 241, 255 };
            foreach (int length in lengths)
            {
                IEnumerable<char> id =
                    Enumerable.Range(0, length).Select(at => (char)('a' + at % 23));
                Node node = Open(new NodeSettings { ["id"] = string.Concat(id) });
                Member[] members = new ActorSystem(node).Cluster().MemberList.GetAllMembers();
                Check.Equal(node.Topology().Hash[8..], Member.TopologyHash(members).ToString("x8"));
            }
        }

        public async Task ClosedNodeHasNoStateAndNoConsensus()
        {
            ActorSystem system = new ActorSystem(Open());
            Gossiper gossip = system.Cluster().Gossip;
            Prices prices = new Prices(system);
            await prices.Publish("abc", 3);
            using (IConsensusHandle<string> version = prices.Version())
            {
                Check.Equal((true, "abc"), await InTime(version.TryGetConsensus(default)));
                system.Node.Leave();
                await prices.Publish("xyz", 3);
                Check.Equal((false, (string)null), await InTime(version.TryGetConsensus(default)));
                await InTime(system.Cluster().ShutdownAsync());
                await prices.Publish("xyz", 3);
                Check.Equal(0, (await gossip.GetState<StringValue>("prices")).Count);
                Check.Equal(0, (await gossip.GetStateEntry("prices")).Count);
                Check.Equal(0, (await gossip.GetStateSnapshot()).Members.Count);
                Check.Equal((false, (string)null), await InTime(version.TryGetConsensus(default)));
                Check.True(!(await InTime(system.Cluster().MemberList.TopologyConsensus(default)))
                    .consensus, "no consensus");
            }
        }

        public void HandlerWaitsForTheShutdown()
        {
            Node[] nodes = Pair();
            ActorSystem system = new ActorSystem(nodes[0]);
            using (ManualResetEvent ended = new ManualResetEvent(false))
            {
                system.EventStream.Subscribe<GossipUpdate>(update =>
                {
                    system.Cluster().ShutdownAsync(false).Wait();
                    ended.Set();
                });
                nodes[1].Set("key", 1);
                Wait(ended, "the handler ends");
            }
            Check.Equal(ClusterGossip.NodeState.Closed, nodes[0].State);
        }

        public void ConsensusKeepsOnlyPresentValues()
        {
            Gossiper gossip = new ActorSystem(Open()).Cluster().Gossip;
            ConcurrentQueue<WeakReference> first = new ConcurrentQueue<WeakReference>();
            using (IConsensusHandle<Tuple<string>> handle =
                gossip.RegisterConsensusCheck<StringValue, Tuple<string>>("key", message =>
                {
                    Tuple<string> value = Tuple.Create(message.Value);
                    if (message.Value == "first")
                    {
                        first.Enqueue(new WeakReference(value));
                    }
                    return value;
                }))
            {
                foreach (string text in new[] { "first", "second" })
                {
                    gossip.SetState("key", new StringValue { Value = text });
                    Check.Equal(text, Agreed(handle));
                }
                Until("the first value is collected", () =>
                {
                    GC.Collect();
                    return first.All(value => !value.IsAlive);
                });
                Check.True(!first.IsEmpty, "there was a first value");
            }
        }

        public async Task MembersAreFoundByIdAndKind()
        {
            Node first = Open(new NodeSettings { ["tags"] = "kinds=user|order" });
            Node second = Open(first);
            first.WaitForMembers(2, Patience);
            Cluster.Cluster cluster = new ActorSystem(first).Cluster();
            await InTime(cluster.JoinedCluster);
            Check.True(cluster.JoinedCluster == cluster.JoinedCluster, "one task for all callers");
            MemberList list = cluster.MemberList;
            Check.Equal(first.Address, list.Self.Address);
            Check.True(list.GetMembers().SetEquals(new[] { first.Id, second.Id }), "both ids");
            Check.Equal(2, list.GetAllMembers().Length);
            Check.Equal(second.Id, list.GetOtherMembers().Single().Id);
            Check.Equal(first.Id, list.GetMembersByKind("order").Single().Id);
            Check.True(list.ContainsMemberId(second.Id) && !list.ContainsMemberId("nobody"), "ids");
            Check.True(list.TryGetMember(second.Id, out Member member), "the member");
            Check.Equal(second.Id, member.Id);
            Check.True((await InTime(list.TopologyConsensus(default))).consensus, "they agree");
            await InTime(cluster.ShutdownAsync());
            Check.Equal(ClusterGossip.NodeState.Closed, first.State);
        }

        /// <summary>
        /// Blocks, because after an await the value could still be on the stack of the caller.
        /// </summary>
        [MethodImpl(MethodImplOptions.NoInlining)]
        private static string Agreed(IConsensusHandle<Tuple<string>> handle)
        {
            Task<(bool consensus, Tuple<string> value)> task = handle.TryGetConsensus(default);
            Check.True(task.Wait(Patience) && task.Result.consensus, "there is consensus");
            return task.Result.value.Item1;
        }

        private static async Task<T> InTime<T>(Task<T> task)
        {
            await Fixture.InTime(task);
            return await task;
        }

        private sealed class SameNumber : IConsensusCheckDefinition<int>
        {
            public ConsensusCheck<int> Check =>
                ConsensusCheckBuilder<int>.Create<Int32Value>("number", x => x.Value).Check;

            public IImmutableSet<string> AffectedKeys => ImmutableHashSet.Create("number");
        }
    }
}
