using System;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Tests
{
    /// <summary>Tests views: the dictionary, its handlers, and the option of filters.</summary>
    public sealed class ViewTests : Fixture
    {
        public void DictionaryIsCurrentAtOnce()
        {
            Node node = Open();
            node.Set("address", "first");
            GossipView<string, Entry> view = node.View("address");
            Check.Equal(node.Id, view.Keys.Single());
            Check.Equal("first", view[node.Id].Value);
            node.Set("address", "second");
            Check.Equal("second", view.Values.Single().Value);
            Check.Equal(false,
                view.ContainsKey("nobody") || view.ContainsKey("") || view.ContainsKey("a\0b"));
            node.Delete("address");
            Check.Equal(0, view.Count);
            Check.Throws<KeyNotFoundException>(() => _ = view[node.Id]);
            Check.Throws<GossipKeyException>(() => node.View(""));
            Check.Throws<ArgumentNullException>(() => node.View(null, added: _ => { }));
            node.Dispose();
            Check.Throws<ObjectDisposedException>(() => view.ContainsKey("member"));
        }

        public void TypedDictionaryLeavesOutOtherTypes()
        {
            Node node = Open();
            node.Set("port:a", 80);
            node.Set("port:b", "none");
            Check.Equal(80, node.View<int>("port:a")[node.Id]);
            Check.Equal(false, node.View<int>("port:b").ContainsKey(node.Id));
            Check.Equal("port:a", node.ViewPrefix<int>("port:").Single().Key.Key);
            Check.Throws<NotSupportedException>(() => node.View<ViewTests>("port:a"));
        }

        public void PrefixHasOnlyWhatItLists()
        {
            Node node = Open();
            node.Set("port:a", 1);
            node.Set("port:b", 2);
            node.Set("other", 3);
            node.Ban("somebody");
            GossipView<(string Member, string Key), Entry> view = node.ViewPrefix("port:");
            string keys = "";
            foreach (KeyValuePair<(string Member, string Key), Entry> each in view)
            {
                node.Set("port:c", 4);
                keys += each.Key.Key;
            }
            Check.Equal("port:aport:b", keys);
            Check.Equal(4L, view[(node.Id, "port:c")].Value);
            Check.Equal(false, view.ContainsKey((node.Id, "other")));
            Check.Equal(false, node.ViewPrefix("").ContainsKey((node.Id, "cluster:banned")));
            Check.Equal(true, node.ViewPrefix("cluster:").ContainsKey((node.Id, "cluster:banned")));
        }

        public void DisposeEndsTheHandlers()
        {
            GossipView<string, Entry> view = Open().View("address", added: change => { });
            Check.Equal(true, view.Subscription.IsActive);
            view.Dispose();
            Check.Equal(false, view.Subscription.IsActive);
        }

        public void FilterMakesView()
        {
            Node node = Open();
            node.Set("key", 1);
            using Changes view = node.Changes(new ChangeFilter { Key = "key", View = true });
            using Changes plain = node.Changes(new ChangeFilter { Key = "key" });
            List<Change> initial = Collect(view, 2);
            Check.Equal(ViewChange.Added, initial[0].View.Value);
            Check.Equal(ChangeKind.InitialDone, initial[1].Kind);
            node.Delete("key");
            Change gone = view.Next();
            Check.Equal(ViewChange.Removed, gone.View.Value);
            Check.Equal(1L, gone.Value);
            Check.Equal(false, plain.Next().View.HasValue);
        }
    }
}
