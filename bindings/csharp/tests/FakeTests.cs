using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Compat;

namespace ClusterGossip.Tests
{
    /// <summary>Tests that what a test makes is like what a node gives.</summary>
    public sealed class FakeTests : Fixture
    {
        public void EntriesEqualThoseOfANode()
        {
            Node node = Open();
            object[] values =
            {
                "", "größe", new string('a', 300), true, false, 0, -1, 300, 0.0, -0.0, 0.7, 0.5m,
                new byte[] { 1 }, new List<object> { 1, "a" }, new MemberHeartbeat(),
                new Message("", new byte[1]), new Message("application/json", new byte[] { 49 }),
            };
            foreach (object value in values)
            {
                ulong seq = node.SetAndWait("key", value);
                Check.Equal(Parts(node.GetOwn("key")),
                    Parts(new Entry(node.Id, "key", value, seq)));
            }
            Check.Throws<ArgumentException>(() => new Entry("a", "key", this));
        }

        public void ChangesHaveThePartsOfTheirKind()
        {
            Entry entry = new Entry("a", "load", 0.7, 3);
            Check.Equal(Parts(entry), Parts(new Change(ChangeKind.EntryChanged, entry).Entry));
            Check.Equal(null, new Change(ChangeKind.EntryDeleted, entry).Value);
            Change removed = new Change(ViewChange.Removed, entry);
            Check.Equal((ChangeKind.EntryDeleted, ViewChange.Removed, 0.7),
                (removed.Kind, removed.View.Value, removed.As<double>()));
            GossipMember member = new GossipMember("a", "10.0.0.1:4711", MemberStatus.Dead);
            Change dead = new Change(ChangeKind.MemberDead, member);
            Check.Equal(("a", MemberStatus.Dead, member),
                (dead.Member, dead.MemberStatus, dead.Info));
            Check.Equal(NodeState.Left,
                new Change(ChangeKind.NodeState, (int)NodeState.Left).State);
            Check.Throws<ArgumentException>(() => new Change(ChangeKind.MemberDead, entry));
            Check.Throws<ArgumentException>(() => new Change(ChangeKind.Members, member));
            Topology real = Pair()[0].Topology();
            Check.Equal(real.Hash, new Change(new Topology(real.Members)).Topology.Hash);
        }

        public void ExceptionsEqualThoseOfANode()
        {
            Node node = Open();
            GossipException real = Check.Throws<GossipNotFoundException>(() => node.Delete("key"));
            GossipException made = (GossipException)GossipException.Create(real.Status, "gone");
            Check.Equal((real.GetType(), real.Name, real.CanRetry),
                (made.GetType(), made.Name, made.CanRetry));
            Check.Contains("gone", made.Message);
            Check.True(GossipException.Create(GossipStatus.Closed) is ObjectDisposedException,
                "a closed node is disposed of");
            Check.Throws<ArgumentException>(() => GossipException.Create(GossipStatus.Ok));
        }

        public void SameCodeSubscribesToANodeAndToAFake()
        {
            int load = 0;
            Subscription Watch(IChangeSource source) => source.Subscribe(
                new ChangeFilter { Key = "load" },
                change => Volatile.Write(ref load, change.As<int>()));

            Source fake = new Source();
            Subscription subscription = Watch(fake);
            fake.Handler(new Change(ChangeKind.EntryChanged, new Entry("a", "load", 1)));
            Check.Equal((1, true, 0), (load, subscription.IsActive, fake.Ends));
            subscription.Dispose();
            subscription.Dispose();
            Check.Equal((false, 1), (subscription.IsActive, fake.Ends));
            Node node = Open();
            Watch(node);
            node.Set("load", 2);
            Until("the node calls it", () => Volatile.Read(ref load) == 2);
        }

        private static object[] Parts(Entry entry) => new[]
        {
            entry.Member, entry.Key, entry.Seq, entry.MemberStatus, entry.ValueKind, entry.TypeUrl,
            entry.Raw, entry.Value,
        };

        private sealed class Source : IChangeSource
        {
            internal Action<Change> Handler { get; private set; }

            internal int Ends { get; private set; }

            public Subscription Subscribe(ChangeFilter filter, Action<Change> handler)
            {
                Handler = handler;
                return Subscription.Create(() => Ends++);
            }

            public Subscription Subscribe(ChangeFilter filter, Func<Change, Task> handler) =>
                throw new NotSupportedException();

            public Subscription Subscribe(ChangeFilter filter,
                Func<Change, CancellationToken, Task> handler) => throw new NotSupportedException();
        }
    }
}
