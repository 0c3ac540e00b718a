using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace ClusterGossip.Tests
{
    /// <summary>Tests of the behavior that all languages have in common.</summary>
    public sealed class EdgeCaseTests : Fixture
    {
        public void CommonTable()
        {
            Node node = Open();
            node.WaitSynced(Patience);
            string[] rows = File.ReadAllLines(TablePath())
                .Where(line => line.Length > 0 && line[0] != '#').ToArray();
            Check.True(rows.Length > 0, "the table has rows");
            foreach (string row in rows)
            {
                string[] words = Regex.Split(row, " +");
                (string status, string message) = Outcome(node, words[0], Expand(words[1]));
                Check.Equal(words[2], status, row + ": " + message);
                Check.Contains(string.Join(" ", words.Skip(3)), message);
            }
        }

        public void SharedValueConvertsOrKeepsTheLastGoodValue()
        {
            Node node = Open();
            node.WaitSynced(Patience);
            node.Share("rate", 0.1);
            Check.Equal(0.1f, node.SharedValue("rate", 0.5f));
            foreach (object value in new object[] { 0, "0", "flase" })
            {
                node.Share("switch", value);
                Check.Equal(false, node.SharedValue("switch", true));
            }
        }

        public void SharedValueFallsBackToTheDefault()
        {
            Node node = Open();
            node.WaitSynced(Patience);
            Check.Equal(7, node.SharedValue("limit", 7));
            node.Share("limit", 20.0);
            Check.Equal(20, node.SharedValue("limit", 7));
            Check.Equal("none", node.SharedValue("limit", "none"));
            Check.Throws<GossipKeyException>(() => node.SharedValue("", 7));
            Node unsynced = Open(new NodeSettings
            {
                ["cluster"] = "another",
                ["seeds"] = node.Address,
                ["bootstrap_timeout"] = 0,
            });
            Check.Equal(7, unsynced.SharedValue("limit", 7));
            Check.True(!unsynced.IsSynced, "the node is not synced");
        }

        public void SettingsChangeTogetherAndReset()
        {
            Node node = Open();
            string original = node.Setting("gossip_fanout");
            node.ReconfigureMany(new NodeSettings { GossipFanout = 9, Name = "renamed" });
            Check.Equal("9 renamed", node.Setting("gossip_fanout") + " " + node.Setting("name"));
            node.ResetSetting("gossip_fanout");
            Check.Equal(original, node.Setting("gossip_fanout"));
        }

        public void SectionOfAFileIsLoaded()
        {
            string path = Path.Combine(NewFolder(), "app.conf");
            File.WriteAllText(path, "port: 80\ngossip:\n  name: loaded\n  zone: a\n");
            NodeSettings settings =
                new NodeSettings(new NodeSettings { Zone = "b" }.Load(path, "gossip", "yaml"));
            settings.Bind = "127.0.0.1:0";
            settings.Cluster = ClusterName;
            using Node node = new Node(settings);
            Check.Equal("loaded b", node.Setting("name") + " " + node.Setting("zone"));
        }

        private static string TablePath([CallerFilePath] string source = "") =>
            Path.Combine(Path.GetDirectoryName(source), "../../../tests/edge-cases.txt");

        private static string Expand(string argument) =>
            argument.StartsWith("x*", StringComparison.Ordinal)
                ? new string('x', (int)Number(argument.Split('*')[1]))
                : argument.Trim('"').Replace("\\0", "\0");

        private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

        private static TimeSpan Micros(string text) => TimeSpan.FromTicks(Number(text) * 10);

        private static (string, string) Outcome(Node node, string operation, string argument)
        {
            try
            {
                Operation(node, operation, argument)();
                return ("OK", "");
            }
            catch (GossipException error)
            {
                return (error.Name.Replace("GOSSIP_ERR_", ""), error.Message);
            }
            catch (ArgumentException error)
            {
                return ("INVALID_ARGUMENT", error.Message);
            }
            catch (ObjectDisposedException error)
            {
                return ("CLOSED", error.Message);
            }
        }

        private static Action Operation(Node node, string name, string text) => name switch
        {
            "set" => () => node.Set(text, 1),
            "share" => () => node.Share(text, 1),
            "append" => () => node.Append(text, 1),
            "get" => () => node.Get(text),
            "get_own" => () => node.GetOwn(text),
            "get_shared" => () => node.GetShared(text),
            "delete" => () => node.Delete(text),
            "merge" => () => node.Merged(text, Merge.Sum),
            "journal" => () => node.ReadJournal(node.Id, text),
            "set_ttl" => () => node.Set("ttl", 1, Micros(text)),
            "share_ttl" => () => node.Share("ttl", 1, Micros(text)),
            "keep" => () => node.Append("keep", 1, (int)Number(text)),
            "owners" => () => node.Owners("k", tag: text),
            "owns" => () => node.Owns("k", tag: text),
            "owner_count" => () => node.Owners("k", (int)Number(text)),
            "owners_changes" => () => node.Changes(
                new ChangeFilter { Kinds = ChangeKind.Owners, OwnersTag = text }).Dispose(),
            "consensus" => () => node.Consensus(new Agreement("k") { Tag = text }).Dispose(),
            "lead" => () => node.Lead(text, timeout: Patience).Dispose(),
            "lease" => () => node.Lead("lease", 0, Micros(text), Patience).Dispose(),
            "leader" => () => node.Leader(text),
            "ban" => () => node.Ban(text),
            "ban_for" => () => node.Ban("other", "", Micros(text)),
            "setting" => () => node.Setting(text),
            "reset" => () => node.ResetSetting(text),
            "members" => () => node.Members(),
            "roster" => () => node.NextRoster(0, Patience),
            "wait_synced" => () => node.WaitSynced(Patience),
            "close" => node.Dispose,
            _ => throw new NotSupportedException("unknown operation " + name),
        };
    }
}
