using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Reflection;

namespace ClusterGossip.Tests
{
    /// <summary>Tests that the properties of settings show what was set by name.</summary>
    public sealed class SettingPropertyTests : Fixture
    {
        public void EachPropertyShowsATextOfItsSetting()
        {
            Node node = Open();
            foreach (Setting setting in GossipLibrary.Settings)
            {
                PropertyInfo property = typeof(NodeSettings).GetProperties().Single(each =>
                    each.Name.Equals(
                        setting.Name.Replace("_", ""), StringComparison.OrdinalIgnoreCase));
                string text = node.Setting(setting.Name);
                object shown = property.GetValue(new NodeSettings { [setting.Name] = text });
                Check.True(shown != null, setting.Name + " is shown");
            }
        }

        public void PropertiesConvertExactly()
        {
            string first = GossipLibrary.NewKey(), second = GossipLibrary.NewKey();
            NodeSettings settings = new NodeSettings
            {
                ["cluster"] = ClusterName,
                ["gossip_fanout"] = 5L,
                ["max_packet"] = 1200,
                ["max_state_size"] = "64GiB",
                ["max_value_size"] = "1.5MiB",
                ["max_state_size_per_member"] = "3MiB",
                ["departed_record"] = "365d",
                ["probe_interval"] = "2min",
                ["gossip_interval"] = 1500,
                ["observer"] = "yes",
                ["log_level"] = "off",
                ["bind"] = new IPEndPoint(IPAddress.Loopback, 0),
                ["seeds"] = "a:1; b:2",
                ["keys"] = "[\"" + first + "\", \"" + second + "\"]",
                ["tags"] = new Dictionary<string, int> { ["port"] = 80 },
            };
            Check.Equal(5, settings.GossipFanout);
            Check.Equal(1200L, settings.MaxPacket);
            Check.Equal(64L << 30, settings.MaxStateSize);
            Check.Equal(3L << 19, settings.MaxValueSize);
            Check.Equal(3L << 20, settings.MaxStateSizePerMember);
            Check.Equal(TimeSpan.FromDays(365), settings.DepartedRecord);
            Check.Equal(TimeSpan.FromMinutes(2), settings.ProbeInterval);
            Check.Equal(TimeSpan.FromSeconds(1.5), settings.GossipInterval);
            Check.Equal(true, settings.Observer);
            Check.Equal(GossipLogLevel.None, settings.LogLevel);
            Check.Equal("127.0.0.1:0", settings.Bind);
            Check.Equal("a:1 b:2", string.Join(" ", settings.Seeds));
            Check.Equal(new[] { first, second }, settings.Keys);
            Check.Equal("80", settings.Tags["port"]);
        }

        public void WrongValueIsNotTakenForAMissingOne()
        {
            NodeSettings settings = new NodeSettings { ["gossip_fanout"] = "five" };
            Check.Equal(Check.Throws<GossipSettingException>(() => Open(settings)).Message,
                Check.Throws<GossipSettingException>(() => settings.GossipFanout ??= 2).Message);
        }
    }
}
