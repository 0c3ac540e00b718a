using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the text form of settings, and their table.</summary>
    public sealed class SettingsTests : Fixture
    {
        public void ValuesAsTexts()
        {
            Dictionary<string, object> cases = new Dictionary<string, object>
            {
                { "300ms", "300ms" }, { "", "" }, { "3", 3 }, { "-1", -1L }, { "0.5", 0.5 },
                { "on", true }, { "off", false },
                { "1500ms", TimeSpan.FromSeconds(1.5) }, { "86400000ms", TimeSpan.FromDays(1) },
                { "2.5ms", TimeSpan.FromTicks(25000) },
                { "10.0.0.1:4711,[::1]:4711", new[] { "10.0.0.1:4711", "[::1]:4711" } },
                { "127.0.0.1:5", new IPEndPoint(IPAddress.Loopback, 5) },
                { "role=web,rack=7", new SortedList<string, object>(new Descending())
                    { { "role", "web" }, { "rack", 7 } } },
            };
            foreach (KeyValuePair<string, object> each in cases)
            {
                Check.Equal(each.Key, NodeSettings.ToText("x", each.Value));
            }
            Check.Equal("", NodeSettings.ToText("x", new string[0]));
            Check.Equal("a", NodeSettings.ToText("x", new List<string> { "a" }));
        }

        public void ValuesThatHaveNoText()
        {
            foreach (object value in new object[] { new byte[1], new object(),
                new object[] { null }, new[] { true }, null })
            {
                Check.Contains("setting x",
                    Check.Throws<ArgumentException>(() => NodeSettings.ToText("x", value)).Message);
            }
            Dictionary<string, string> tags = new Dictionary<string, string> { { "a=b", "c" } };
            Check.Contains("'a=b'",
                Check.Throws<ArgumentException>(() => NodeSettings.ToText("tags", tags)).Message);
            Check.Contains("comma", Check.Throws<ArgumentException>(
                () => NodeSettings.ToText("tags", new[] { "1,b=2" })).Message);
        }

        public void CollectionOfSettings()
        {
            NodeSettings settings = new NodeSettings { { "weight", 1 }, { "name", 2 } };
            settings["weight"] = 3;
            Check.Equal(new[] { "weight=3", "name=2" },
                settings.Select(each => each.Key + "=" + each.Value));
            Check.True(settings["c"] == null, "what was not given is null");
        }

        public void Table()
        {
            Dictionary<string, Setting> table =
                GossipLibrary.Settings.ToDictionary(setting => setting.Name);
            foreach (string name in new[] { "cluster", "id", "bind", "seeds", "tags",
                "gossip_interval", "gossip_fanout" })
            {
                Check.True(table.ContainsKey(name), name + " is a setting");
            }
            Check.True(table.Values.All(setting => setting.Type.Length != 0
                && setting.Text.Length != 0), "each is explained");
            Check.True(table["tags"].IsLive && !table["bind"].IsLive && !table["bind"].IsSecret,
                "live");
            Check.Equal("300ms", table["gossip_interval"].Default);
            Check.Equal("10ms..1h", table["gossip_interval"].Bounds);
            Check.Equal("ms", table["gossip_interval"].Unit);
        }

        public void SettingsReachTheNode()
        {
            Node node = Open(new NodeSettings
            {
                ["gossip_interval"] = TimeSpan.FromMilliseconds(70),
                ["tags"] = new Dictionary<string, string> { { "role", "web" } },
                ["gossip_fanout"] = null,
            });
            Check.Equal("70ms", node.Setting("gossip_interval"));
            Check.Equal("web", node.Self.Tags["role"]);
            Check.Equal("3", node.Setting("gossip_fanout"));
            node.Reconfigure("gossip_interval", "90ms");
            node.Reconfigure("tags", new Dictionary<string, string> { { "role", "db" } });
            Check.Equal("90ms", node.Setting("gossip_interval"));
            Until("the tags have changed", () => node.Self.Tags["role"] == "db");
        }

        public void NewKeySealsNode()
        {
            string key = GossipLibrary.NewKey();
            Check.True(key != GossipLibrary.NewKey(), "each key is new");
            Node node = Open(new NodeSettings { Keys = new[] { key }, Seal = "require" });
            Check.Equal("(secret)", node.Setting("keys"));
        }

        public void SettingsAsProperties()
        {
            NodeSettings settings = new NodeSettings
            {
                Name = "till-7",
                Tags = new Dictionary<string, string> { { "role", "web" } },
                GossipInterval = TimeSpan.FromMilliseconds(70),
                GossipFanout = 4,
                MaxValueSize = 1 << 20,
                Rumors = false,
                LogLevel = GossipLogLevel.Info,
                ["leave_timeout"] = "2s",
            };
            Check.Equal(TimeSpan.FromMilliseconds(70), settings.GossipInterval.Value);
            Check.Equal(TimeSpan.FromSeconds(2), settings.LeaveTimeout);
            Check.True(settings.Cluster == null, "what was not set is null");
            Node node = Open(settings);
            Check.Equal("till-7", node.Name);
            Check.Equal("web", node.Self.Tags["role"]);
            Check.Equal(
                new[] { "70ms", "4", "1MiB", "off", "info", "2s" },
                new[] { "gossip_interval", "gossip_fanout", "max_value_size", "rumors", "log_level",
                    "leave_timeout" }.Select(node.Setting));
            foreach (Setting setting in GossipLibrary.Settings)
            {
                string name = string.Concat(setting.Name.Split('_')
                    .Select(word => char.ToUpperInvariant(word[0]) + word.Substring(1)));
                Check.True(typeof(NodeSettings).GetProperty(name) != null,
                    setting.Name + " has a property");
            }
        }

        public void ValuesOfTheWrongType()
        {
            foreach (string name in new[] { "cluster", "gossip_fanout", "leave_timeout", "seeds" })
            {
                NodeSettings settings = new NodeSettings();
                settings[name] = true;
                Check.Contains(name, Check.Throws<ArgumentException>(() => Open(settings)).Message);
            }
        }

        public void NumberAsDurationIsMilliseconds()
        {
            Node node = Open(new NodeSettings { ["leave_timeout"] = 5 });
            Check.Equal("5ms", node.Setting("leave_timeout"));
        }

        public void SettingsAsText()
        {
            using (Node node =
                Node.FromText("# a comment\ncluster=text\nbind=127.0.0.1:0\n\ntags=a=b\n"))
            {
                Check.Equal("text", node.Setting("cluster"));
                Check.Equal("b", node.Self.Tags["a"]);
            }
            GossipSettingException error = Check.Throws<GossipSettingException>(
                () => Node.FromText("cluster=text\nclutser=x\n"));
            Check.Equal(GossipStatus.UnknownSetting, error.Status);
            Check.Contains("2", error.Message);
        }

        public void WrongSettings()
        {
            GossipSettingException unknown = Check.Throws<GossipSettingException>(
                () => Open(new NodeSettings { ["clutser"] = "x" }));
            Check.Equal(GossipStatus.UnknownSetting, unknown.Status);
            Check.Contains("cluster", unknown.Message);
            Check.Equal(GossipStatus.BadSetting, Check.Throws<GossipSettingException>(
                () => Open(new NodeSettings { ["gossip_fanout"] = "many" })).Status);
            Check.Equal(
                GossipStatus.InvalidArgument, Check.Throws<GossipException>(
                    () => Open(new NodeSettings { ["cluster"] = "a\0b" })).Status);
        }

        private sealed class Descending : IComparer<string>
        {
            public int Compare(string x, string y)
            {
                return string.CompareOrdinal(y, x);
            }
        }
    }
}
