using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Tests
{
    /// <summary>Tests journals, structured values and merged values.</summary>
    public sealed class JournalTests : Fixture
    {
        public void FollowerContinuesBehindPosition()
        {
            Node[] nodes = Pair();
            ulong[] positions = new object[] { "a", 2, new byte[] { 3 }, 0.5 }
                .Select(value => nodes[0].Append("log", value, 3)).ToArray();
            IReadOnlyList<Entry> entries = nodes[0].ReadJournal(nodes[0].Id, "log");
            Check.Equal(new object[] { 2L, 0.5 }, new[] { entries[0].Value, entries[2].Value });
            Check.Equal(new[] { true, false, false }, entries.Select(entry => entry.Gap).ToArray());
            Check.Equal(positions[3], entries[2].Seq);
            Dictionary<string, ulong> after =
                new Dictionary<string, ulong> { { nodes[0].Id, positions[2] } };
            using (Changes feed = nodes[1].Follow("log", after))
            {
                Change found = feed.Next(each => each.Kind == ChangeKind.Appended);
                Check.Equal(0.5, found.Entry.Value);
                Check.Equal(false, found.Gap);
            }
            nodes[0].DeleteJournal("log");
            Check.Throws<GossipNotFoundException>(() => nodes[0].DeleteJournal("log"));
            Check.Throws<ArgumentOutOfRangeException>(() => nodes[0].Append("log", 1, -1));
            Check.Throws<ArgumentException>(() => nodes[0].Append("log", new object()));
        }

        public void JsonIsReadAsDictionary()
        {
            Node node = Open();
            List<object> list = new List<object> { 1L, -2.5, null, true, "\"\\\n\u00e9\u0001" };
            Dictionary<string, object> value = new Dictionary<string, object>
            {
                { "list", list }, { "empty", new Dictionary<string, object>() },
            };
            node.SetJson("key", value);
            Dictionary<string, object> found = (Dictionary<string, object>)node.GetOwn("key").Value;
            Check.Equal(list.ToArray(), ((List<object>)found["list"]).ToArray());
            Check.Equal(0, ((Dictionary<string, object>)found["empty"]).Count);
            node.SetJson("key", new List<object>());
            Check.Equal(0, ((List<object>)node.GetOwn("key").Value).Count);
            Check.Throws<ArgumentException>(() => node.SetJson("key", double.NaN));
        }

        public void JsonKeepsFloatingPointNumbersAndTakesTypedDictionaries()
        {
            Node node = Open();
            List<object> numbers = new List<object> { 1.0, -0.0, 1e30, 2L, 0.1f, 3f };
            node.SetJson("key", numbers);
            Check.Equal(new object[] { 1.0, -0.0, 1e30, 2L, 0.1, 3.0 },
                ((List<object>)node.GetOwn("key").Value).ToArray());
            node.SetJson("key", new Dictionary<string, int> { { "a", 1 } });
            Check.Equal(1L, ((Dictionary<string, object>)node.GetOwn("key").Value)["a"]);
            node.Append("log", new SortedList<string, string> { { "b", "c" } });
            Entry entry = node.ReadJournal(node.Id, "log")[0];
            Check.Equal("c", ((Dictionary<string, object>)entry.Value)["b"]);
            Check.Contains("must be strings", Check.Throws<ArgumentException>(
                () => node.SetJson("key", new Dictionary<int, int> { { 1, 1 } })).Message);
        }

        public void FoldReportsEachNewResult()
        {
            Node[] nodes = Pair();
            nodes[0].Set("name", "a");
            BlockingCollection<int> results = new BlockingCollection<int>();
            Func<int> next = () => results.TryTake(out int result, 60000) ? result : -1;
            using (nodes[0].OnFold("name", entries => entries.Count, results.Add))
            {
                Check.Equal(1, next());
                nodes[0].Set("name", "b");
                nodes[1].Set("name", "c");
                Check.Equal(2, next());
                nodes[1].Dispose();
                Check.Equal(1, next());
            }
        }

        public void FoldWaitsUntilTheNodeIsSynced()
        {
            Node old = Open();
            Node late = Open(Open(new NodeSettings { ["cluster"] = "another" }));
            old.Set("name", "a");
            late.Set("name", "b");
            BlockingCollection<int> calls = new BlockingCollection<int>();
            Func<int> next = () => calls.TryTake(out int result, 60000) ? result : -1;
            using (late.OnFold("name", entries => entries.Count, calls.Add))
            // Handlers run in order, so the fold has had its turn when this one is called.
            using (late.Subscribe(
                new ChangeFilter { Kinds = ChangeKind.Entries, Key = "none", Initial = true },
                change => calls.Add(0)))
            {
                Check.Equal(0, next());
                late.Reconfigure("seeds", old.Address);
                Check.Equal(2, next());
            }
        }

        public void MergedValueChangesWithMembers()
        {
            Node[] nodes = Pair();
            nodes[0].Set("free", 3);
            using (Changes results = nodes[0].MergedChanges("free", Merge.Sum))
            {
                Func<object> next = () =>
                    results.Next(each => each.Kind == ChangeKind.Merged).Entry.Value;
                Check.Equal(3L, next());
                nodes[1].Set("free", 4);
                Check.Equal(7L, next());
                Check.Equal(4L, nodes[0].Merged("free", Merge.Max));
                nodes[1].Dispose();
                Check.Equal(3L, next());
            }
            Check.Equal(null, nodes[0].Merged("none", Merge.Union));
        }
    }
}
