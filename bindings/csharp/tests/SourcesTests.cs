using System;
using System.Linq;

namespace ClusterGossip.Tests
{
    /// <summary>Tests settings from a file and from variables.</summary>
    public sealed class SourcesTests : Fixture
    {
        public void FileIsRead()
        {
            string path = Saved($"cluster = \"{ClusterName}\" # live\nbind = 127.0.0.1:0\n");
            using Node node = Node.FromFile(path);
            Check.Equal(ClusterName, node.Setting("cluster"));
        }

        public void VariablesCountOnlyOnRequest() => WithVariables(
            () =>
            {
                using Node node = Node.FromEnvironment();
                Check.Equal("Zoë", node.Name);
                using Node other = Node.FromFile(Saved("bind=127.0.0.1:0"));
                Check.True(other.Name != "Zoë" && Open().Name != "Zoë", "they are not read");
            },
            ("NAME", "Zoë"), ("BIND", "127.0.0.1:0"));

        public void EachSourceReplacesTheFormerOnes() => WithVariables(
            () =>
            {
                NodeSettings settings = new NodeSettings
                {
                    SettingsFile = Saved("bind=127.0.0.1:0\ncluster=file\nid=file\nname=file"),
                    ReadEnvironment = true,
                    Name = "\"own\" # as given",
                };
                settings.SetDefault("tags", "from=default");
                settings.SetDefault("tags", "from=later");
                settings.SetDefault("cluster", ClusterName);
                using Node node = new Node(new NodeSettings(settings));
                Check.Equal(
                    "from=default|file|variable|\"own\" # as given",
                    string.Join("|", "tags cluster id name".Split(' ').Select(node.Setting)));
            },
            ("ID", "variable"), ("NAME", "variable"));

        public void ErrorsNameTheirSource()
        {
            string path = Saved($"cluster={ClusterName}\ngossip_fanout=many\n");
            string escaped = path.Replace(@"\", @"\\");
            Check.Contains(escaped, Refusal(() => Node.FromFile(path)));
            Check.Contains("line 2", Refusal(() => Node.FromFile(path)));
            Check.Contains(escaped + "x", Refusal(() => Node.FromFile(path + "x")));
            Check.Throws<ArgumentNullException>(() => Node.FromFile(null));
            WithVariables(
                () => Check.Contains("CLUSTER_GOSSIP_SEDS", Refusal(() => Node.FromEnvironment())),
                ("SEDS", "127.0.0.1:9"));
        }

        private static string Refusal(Action open) =>
            Check.Throws<GossipSettingException>(open).Message;

        private static void WithVariables(Action test, params (string Name, string Value)[] all)
        {
            foreach ((string name, string value) in all)
            {
                Environment.SetEnvironmentVariable("CLUSTER_GOSSIP_" + name, value);
            }
            try
            {
                test();
            }
            finally
            {
                foreach ((string name, _) in all)
                {
                    Environment.SetEnvironmentVariable("CLUSTER_GOSSIP_" + name, null);
                }
            }
        }
    }
}
