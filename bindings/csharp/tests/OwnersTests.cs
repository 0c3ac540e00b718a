using System;
using System.Linq;
using System.Text;
using System.Threading;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the owners of keys, and the changes that report them.</summary>
    public sealed class OwnersTests : Fixture
    {
        public void KeyAsBytesHasTheSameOwnersAsText()
        {
            Node node = Three()[0];
            foreach (string key in new[] { "", "job-0", "job-1", "job-2" })
            {
                byte[] bytes = Encoding.UTF8.GetBytes(key);
                Check.Equal(node.Owners(key).Single().Id, node.Owners(bytes).Single().Id);
                Check.Equal(node.Owns(key), node.Owns(bytes));
                Check.Equal(node.OwnerPlace(key, 3), node.OwnerPlace(bytes, 3));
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
            NodeSettings Of(int place) => new NodeSettings { Id = "web-" + place };
            Node first = Open(Of(0));
            Node[] nodes = { first, Open(Of(1), first), Open(Of(2), first) };
            Until("all see all",
                () => nodes.All(node => node.IsSynced && node.Owners("key", 3).Count == 3));
            return nodes;
        }
    }
}
