using System;
using System.Linq;
using System.Text;
using System.Threading;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the owners of keys, and the changes that report them.</summary>
    public sealed class OwnersTests : Fixture
    {
        public void AllNodesGiveTheOwnersOfGoRendezvous()
        {
            Node[] nodes = Three();
            int[] owners = { 2, 0, 1, 2, 0, 0 };
            foreach (Node node in nodes)
            {
                for (int job = 0; job < owners.Length; job++)
                {
                    string key = "job-" + job;
                    byte[] bytes = Encoding.UTF8.GetBytes(key);
                    Check.Equal("web-" + owners[job], node.Owners(key).Single().Id);
                    Check.Equal("web-" + owners[job], node.Owners(bytes).Single().Id);
                    Check.Equal(node == nodes[owners[job]], node.Owns(key));
                    Check.Equal(node == nodes[owners[job]], node.Owns(bytes));
                    int place = node.OwnerPlace(key, 3);
                    Check.Equal(node.Id, node.Owners(key, 5)[place - 1].Id);
                    Check.Equal(place, node.OwnerPlace(bytes, 3));
                }
            }
            Check.Equal(nodes[0].Owners("")[0].Id, nodes[0].Owners(Array.Empty<byte>())[0].Id);
        }

        public void TagAndZonesSelect()
        {
            Node[] nodes = Three();
            foreach (string key in Enumerable.Range(0, 30).Select(number => "key-" + number))
            {
                Check.Equal("web-1", nodes[0].Owners(key, 3, "place=1").Single().Id);
                Check.True(nodes[1].Owns(key, tag: "place=1"), "the tag has one member");
                Check.True(nodes[2].Owns(key, 2, zones: true), "the second zone has one member");
                Check.True(nodes[0].Owners(key, 2, zones: true).Any(each => each.Id == "web-2"),
                    "the second zone has an owner");
            }
        }

        public void ChangeOfAWeightIsReported()
        {
            Node node = Open(new NodeSettings { ["tags"] = "role=web" });
            using Changes changes = node.Changes(
                new ChangeFilter { Kinds = ChangeKind.Owners, OwnersTag = "role=web" });
            int calls = 0;
            node.OwnersChanged += (sender, change) => Interlocked.Increment(ref calls);
            Check.Equal(ChangeKind.Owners, Collect(changes, 1).Single().Kind);
            Until("the first call comes", () => Volatile.Read(ref calls) == 1);
            node.Reconfigure("weight", 2);
            Check.Equal(ChangeKind.Owners, Collect(changes, 1).Single().Kind);
            Until("the second call comes", () => Volatile.Read(ref calls) == 2);
        }

        public void LackOfOwnersFailsUnlessAHandlerEndsIt()
        {
            Node node = Open(new NodeSettings { Weight = 0 });
            GossipException error = Check.Throws<GossipException>(() => node.Owns("key"));
            Check.Equal(GossipStatus.NotReady, error.Status);
            Check.Contains("owners_min is 1", error.Message);
            node.OwnersLacking += (sender, tag) => node.Reconfigure("weight", 1);
            Check.True(node.Owns("key"), "the question is repeated");
        }

        public void BadInputIsExplained()
        {
            Node node = Open();
            string Refusal(Action call) => Check.Throws<GossipException>(call).Message;
            Check.Contains("at least 1", Refusal(() => node.Owners("key", 0)));
            Check.Contains("role=web", Refusal(() => node.Owns("key", tag: "web")));
            Check.Contains("role=web", Refusal(() => node.Changes(
                new ChangeFilter { Kinds = ChangeKind.Owners, OwnersTag = "web" })));
            Check.Equal("count",
                Check.Throws<ArgumentOutOfRangeException>(() => node.Owners("key", -1)).ParamName);
            Check.Throws<ArgumentNullException>(() => node.Owners((byte[])null));
            Check.Throws<ArgumentException>(() => node.Changes(
                new ChangeFilter { Kinds = ChangeKind.Owners | ChangeKind.Members }));
            Check.Throws<ArgumentException>(() => node.Changes(
                new ChangeFilter { Kinds = ChangeKind.Owners, Key = "key" }));
            Check.Throws<ArgumentException>(
                () => node.Changes(new ChangeFilter { OwnersTag = "role=web" }));
            node.Dispose();
            Check.Throws<ObjectDisposedException>(() => node.Owns("key"));
        }

        private Node[] Three()
        {
            NodeSettings Of(int place) => new NodeSettings
            {
                Id = "web-" + place,
                Zone = place == 2 ? "west" : "east",
                ["tags"] = "place=" + place,
            };
            Node first = Open(Of(0));
            Node[] nodes = { first, Open(Of(1), first), Open(Of(2), first) };
            Until("all see all",
                () => nodes.All(node => node.IsSynced && node.Owners("key", 3).Count == 3));
            return nodes;
        }
    }
}
