using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.CompilerServices;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Tests consensus, the topology as one set, and proof of delivery.</summary>
    public sealed class AgreementTests : Fixture
    {
        private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(10);

        public void ConsensusIsReachedAndLost()
        {
            Node[] nodes = Pair();
            using (Consensus consensus = nodes[0].Consensus("vote"))
            using (Changes changes = consensus.Changes())
            {
                nodes[0].Set("vote", 1);
                Check.True(consensus.Entry == null, "the other lacks the key");
                string missing =
                    Check.Throws<GossipTimeoutException>(() => consensus.Wait(Soon)).Message;
                Check.True(missing.Contains("1 of 2 has no entry"), missing);
                nodes[1].Set("vote", 1);
                Check.Equal(1L, consensus.Wait(Patience).Value);
                Change change = Collect(changes, 1)[0];
                Check.Equal(ConsensusChange.Reached, change.Consensus.Value);
                Check.Equal(1L, change.Entry.Value);
                nodes[0].Set("vote", 2);
                Check.True(consensus.Entry == null, "an own set counts at once");
                change = Collect(changes, 1)[0];
                Check.Equal(ConsensusChange.Lost, change.Consensus.Value);
                nodes[1].Set("vote", 2);
                Check.Equal(2L, consensus.WaitNext(Patience).Value);
            }
        }

        public async Task ConsensusOnPartsOfValues()
        {
            Node[] nodes = Pair();
            foreach (Node node in nodes)
            {
                node.Set("ready", 7);
                node.Set("wanted", 7);
            }
            using (Consensus fields =
                nodes[0].Consensus(new Agreement("ready", "1").And("wanted", "1")))
            {
                await InTime(fields.WaitAsync());
            }
            nodes[0].Set("version", "2.1");
            nodes[1].Set("version", "2.7");
            Agreement major = new Agreement("version")
            {
                Part = entry => Encoding.UTF8.GetBytes(((string)entry.Value).Split('.')[0]),
            };
            using (Consensus computed = nodes[0].Consensus(major))
            {
                await InTime(computed.WaitAsync());
                nodes[1].Set("version", "3.0");
                Until("it is lost", () => computed.Entry == null);
                using (CancellationTokenSource source = new CancellationTokenSource())
                {
                    Task<Entry> waiting = computed.WaitAsync(null, source.Token);
                    source.Cancel();
                    Check.True(await IsCancelled(waiting), "the wait is cancelled");
                }
            }
            Check.Throws<GossipException>(() => nodes[0].Consensus("key", "name"));
            Agreement both = new Agreement("key", "1") { Part = entry => null };
            Check.Contains("field 1",
                Check.Throws<ArgumentException>(() => nodes[0].Consensus(both)).Message);
        }

        public void DisposedConsensusEndsItsChanges()
        {
            Consensus consensus = Open().Consensus("never");
            Changes changes = consensus.Changes();
            consensus.Dispose();
            Check.Equal(new[] { ConsensusChange.Lost },
                changes.ToBlockingEnumerable().Select(change => change.Consensus.Value));
        }

        public void ExceptionInAPartLeavesTheOtherEntriesComputed()
        {
            Node[] nodes = Pair();
            Agreement agreement = new Agreement("key")
            {
                Part = entry => BitConverter.GetBytes((long)entry.Value),
            };
            int failures = 0;
            nodes[0].HandlerFailed += (sender, failed) => failures++;
            using (Consensus consensus = nodes[0].Consensus(agreement))
            {
                nodes[0].Set("key", "no number");
                nodes[1].Set("key", 1);
                Until("only one part is missing", () =>
                    Check.Throws<GossipTimeoutException>(() => consensus.Wait(TimeSpan.Zero))
                        .Message.Contains("1 of 2 has an entry \"key\" without that part"));
                nodes[0].Set("key", 1);
                consensus.Wait(Patience);
                Check.Equal(1, failures);
            }
        }

        public void ComputedConsensusRefusesToWaitInItsPart()
        {
            Node node = Open();
            BlockingCollection<GossipStatus> found = new BlockingCollection<GossipStatus>();
            Consensus consensus = null;
            byte[] Part(Entry entry)
            {
                found.Add(Check.Throws<GossipException>(() => consensus.Wait(Patience)).Status);
                return null;
            }

            using (consensus = node.Consensus(new Agreement("key") { Part = Part }))
            {
                node.Set("key", 1);
                Check.True(found.TryTake(out GossipStatus status, Patience), "the wait returns");
                Check.Equal(GossipStatus.WouldDeadlock, status);
            }
        }

        public void CollectedConsensusEndsItsComputing()
        {
            Node node = Open();
            WeakReference part = Forgotten(node);
            Until("it is collected", () =>
            {
                GC.Collect();
                GC.WaitForPendingFinalizers();
                return !part.IsAlive;
            });
            GC.KeepAlive(node);
        }

        /// <summary>Makes a consensus that nobody disposes of, and returns what its part uses.
        /// </summary>
        [MethodImpl(MethodImplOptions.NoInlining)]
        private static WeakReference Forgotten(Node node)
        {
            byte[] used = new byte[1];
            node.Consensus(new Agreement("never") { Part = entry => used });
            return new WeakReference(used);
        }

        public void TopologyEndsItsToken()
        {
            Node[] nodes = Pair();
            Topology topology = nodes[0].Topology();
            Check.Equal(nodes.Select(node => node.Id).OrderBy(id => id, StringComparer.Ordinal),
                topology.Members.Select(member => member.Id));
            Check.True(topology.Member(nodes[1].Id) != null && topology.Joined.Count == 0,
                "it has both members");
            using (Consensus all = nodes[0].TopologyConsensus(2))
            using (Consensus more = nodes[0].TopologyConsensus(3))
            using (Consensus tagged = nodes[0].TopologyConsensus(tag: "role=web"))
            {
                all.Wait(Patience);
                Check.Throws<GossipTimeoutException>(() => more.Wait(TimeSpan.Zero));
                Check.Throws<GossipTimeoutException>(() => tagged.Wait(TimeSpan.Zero));
            }
            CancellationToken token = nodes[0].ValidityOf(topology);
            Check.True(!token.IsCancellationRequested, "it is valid before a change");
            Check.Throws<GossipTimeoutException>(() => nodes[0].WaitTopology(topology, Soon));
            nodes[1].Dispose();
            nodes[0].WaitTopology(topology, Patience);
            Wait(token.WaitHandle, "the token ends");
            Check.True(nodes[0].Topology().Version > topology.Version, "the version grows");
            using (Consensus alone = nodes[0].TopologyConsensus())
            {
                alone.Wait(Patience);
            }
        }

        public async Task DeliveryIsProven()
        {
            Node[] nodes = Pair();
            ulong seq = nodes[0].SetAndWait("key", "value", null, Patience);
            Check.Equal(seq, nodes[1].Get(nodes[0].Id, "key").Seq);
            nodes[0].WaitHeld(seq, Holders.Majority, Patience);
            object[] values = { 7L, 0.5, true, new byte[] { 1 }, new List<object> { 1L } };
            foreach (object value in values)
            {
                Task<ulong> setting = nodes[0].SetAndWaitAsync("key", value, null, Patience);
                await InTime(setting);
                Entry held = nodes[1].Get(nodes[0].Id, "key");
                Check.Equal(setting.Result, held.Seq);
                Check.Equal(value, held.Value);
            }
            await InTime(nodes[0].WaitHeldAsync(seq, Holders.Members(nodes[1].Id)));
            nodes[0].WaitHeld(nodes[0].DeleteSeq("key"), null, Patience);
            Check.True(nodes[1].Get(nodes[0].Id, "key") == null, "the key is deleted");
            nodes[0].WaitHeld(nodes[0].Append("log", 1L), null, Patience);
            Check.Equal(1, nodes[1].ReadJournal(nodes[0].Id, "log").Count);
            nodes[0].WaitHeld(nodes[0].DeleteJournalSeq("log"), null, Patience);
            Check.Equal(0, nodes[1].ReadJournal(nodes[0].Id, "log").Count);
            string missing = Check.Throws<GossipTimeoutException>(
                () => nodes[0].WaitHeld(seq, Holders.Count(3), Soon)).Message;
            Check.True(missing.Contains("2 of 3 members are present"), missing);
            Check.Throws<GossipNotFoundException>(
                () => nodes[0].WaitHeld(seq, Holders.Members("nobody")));
        }

        private static async Task<bool> IsCancelled(Task task)
        {
            try
            {
                await InTime(task);
                return false;
            }
            catch (OperationCanceledException)
            {
                return true;
            }
        }
    }
}
