using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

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

        public void HandlersOfATypedViewGetOnlyValuesOfItsType()
        {
            Node node = Open();
            using Changes warnings = node.Changes(new ChangeFilter { Kinds = ChangeKind.Warning });
            using var typed = new BlockingCollection<string>();
            using var untyped = new BlockingCollection<string>();
            void Record(Change change) => untyped.Add(change.View + " " + change.Value);
            node.Set("load", "high");
            using var first = node.View<int>("load",
                added: (member, load) => typed.Add("Added " + load),
                changed: (member, load) => typed.Add("Changed " + load),
                removed: (member, load) => typed.Add("Removed " + load));
            using var second = node.View<int>("load", Record, Record, Record);
            Check.Contains("it is a string", warnings.Next().Text);
            foreach ((object value, string call) in new (object, string)[]
                { (1, "Added 1"), (2, "Changed 2"), ("high", "Removed 2"), (3, "Added 3") })
            {
                node.SetValue("load", value);
                Check.Equal((call, call), (Take(typed), Take(untyped)));
            }
        }

        public void TypedSharedViewConvertsAndKeepsTheLastGoodValue()
        {
            Node node = Open();
            node.WaitSynced(Patience);
            using Changes warnings = node.Changes(new ChangeFilter { Kinds = ChangeKind.Warning });
            using var calls = new BlockingCollection<string>();
            Task Record(string step, bool isOn) => Task.Run(() => calls.Add(step + " " + isOn));
            using var view = node.ViewShared<bool>(
                added: async (key, isOn) => await Record("Added", isOn),
                changed: (key, isOn) => Record("Changed", isOn),
                removed: (key, isOn) => Record("Removed", isOn));
            node.Share("switch", 0);
            Check.Equal("Added False", Take(calls));
            node.Share("switch", "flase");
            Check.Contains("is ignored", warnings.Next().Text);
            Check.Equal(false, view["switch"]);
            node.Unshare("switch");
            Check.Equal("Removed False", Take(calls));
        }

        private static string Take(BlockingCollection<string> calls) =>
            calls.TryTake(out string call, Patience) ? call : "no call";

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
