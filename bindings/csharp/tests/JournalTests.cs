using System;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Tests
{
    /// <summary>Tests journals and structured values.</summary>
    public sealed class JournalTests : Fixture
    {
        public void PositionsAndErrors()
        {
            Node node = Open();
            ulong[] positions = { node.Append("log", 2), node.Append("log", new byte[] { 3 }) };
            Check.Equal(positions, node.ReadJournal(node.Id, "log").Select(each => each.Seq));
            node.DeleteJournal("log");
            Check.Throws<GossipNotFoundException>(() => node.DeleteJournal("log"));
            Check.Throws<ArgumentOutOfRangeException>(() => node.Append("log", 1, -1));
            Check.Throws<ArgumentException>(() => node.Append("log", new object()));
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
    }
}
