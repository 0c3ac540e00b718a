using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Tests changes of the configuration of a running host, and its log lines.</summary>
    public sealed class HostReloadTests : HostFixture
    {
        public async Task LiveSettingsFollowTheFileBelowTheCommandLine()
        {
            using IHost host = Build("'GossipFanout': 4, 'Tags': {'role': 'db'}", builder =>
                builder.Configuration.AddCommandLine("--Gossip:MaxMembers 70".Split(' ')), true);
            await host.StartAsync();
            Node node = NodeOf(host);
            Save("'GossipFanout': 5, 'MaxMembers': 80");
            AwaitLine("SettingChanged", "gossip_fanout");
            AwaitLine("SettingChanged", "tags");
            Check.Equal("5", node.Setting("gossip_fanout"));
            Check.Equal("70", node.Setting("max_members"));
            Check.Equal("", node.Setting("tags"));
        }

        public async Task OtherChangesWarn()
        {
            using IHost host = Build("'GossipFanout': 4");
            await host.StartAsync();
            Reload(host, "'Id': 'new', 'LeaveEarly': true, 'GossipFanout': 0, 'MaxMembers': 70");
            AwaitLine("RestartNeeded", "to id ");
            AwaitLine("RestartNeeded", "LeaveEarly");
            AwaitLine("ChangeRefused", "gossip_fanout");
            Check.Equal("70", NodeOf(host).Setting("max_members"));
            Reload(host, "'GossipFanout': 4, 'SyncTimeout': 'soon'");
            AwaitLine("ChangeRefused", "soon");
            Check.Equal("4", NodeOf(host).Setting("gossip_fanout"));
            Reload(host, "");
            Check.Equal("3", NodeOf(host).Setting("gossip_fanout"));
        }

        public async Task RemovedSettingOverAnotherSourceWaitsForARestart()
        {
            using IHost host = Build("'GossipFanout': 4", builder => builder.Services
                .AddClusterGossip(settings => settings.SettingsFile = Saved("log_level = error")));
            await host.StartAsync();
            Reload(host, "", "'Default': 'Debug'");
            AwaitLine("RestartNeeded", "gossip_fanout");
            Check.Equal("4", NodeOf(host).Setting("gossip_fanout"));
            Check.Equal("error", NodeOf(host).Setting("log_level"));
        }

        public async Task SettingsThatNeedEachOtherChangeTogetherAndNoKeyIsLogged()
        {
            string key = GossipLibrary.NewKey();
            using IHost host = Build("", builder => builder.Services.AddClusterGossip(settings =>
                settings["keys"] = builder.Configuration["Logging:LogLevel:Sealed"] == null
                    ? null
                    : key));
            await host.StartAsync();
            Reload(host, "'Seal': 'accept'", "'Sealed': 'None'");
            Check.Equal("accept", NodeOf(host).Setting("seal"));
            Check.True(Logged.All(line => line.Id.Name != "ChangeRefused"), "nothing is refused");
            Reload(host, $"'Seal': '{key}', '{key}': 1", "'Sealed': 'None'");
            AwaitLine("ChangeRefused");
            Check.True(Logged.All(line => !line.Text.Contains(key[10..22])), "no line has the key");
        }

        public async Task LogLevelFollowsTheFilterOfOnePart()
        {
            Node other = Open();
            using IHost host = Build("");
            await host.StartAsync();
            Check.Equal("info", NodeOf(host).Setting("log_level"));
            Reload(host, $"'Seeds': '{other.Address}'", "'ClusterGossip.engine': 'Debug'");
            NodeOf(host).WaitForMembers(2, Patience);
            other.Kill();
            Check.Equal("ClusterGossip.engine", AwaitLine("engine.Debug").Category);
            Reload(host, "", "'Default': 'Warning'");
            Check.Equal("warn", NodeOf(host).Setting("log_level"));
            Reload(host, "'LogLevel': 'error'", "'Default': 'Debug'");
            Check.Equal("error", NodeOf(host).Setting("log_level"));
        }

        public async Task LinesHaveTemplatesIdsAndTheNameOfTheirNode()
        {
            Node other = Open(new NodeSettings { Cluster = ClusterName + "-other" });
            int own = 0;
            using IHost host = Build(
                $"'Name': 'web-1', 'SyncTimeout': '00:00:00.01', 'Seeds': '{other.Address}'",
                builder => builder.Services.AddClusterGossip(
                    settings => settings.Log = _ => own++));
            await host.StartAsync();
            Line opened = AwaitLine("runtime.Information");
            Check.Equal(123, opened.Id.Id);
            Check.Equal("{Node}: {Text}", opened.Values["{OriginalFormat}"]);
            Check.Equal("web-1", opened.Values["Node"]);
            Check.Equal("web-1", AwaitLine("NotSynced").Values["Node"]);
            Until("a warning comes", () => Logged.Any(line => line.Id.Id >= 1000));
            Line warning = Logged.First(line => line.Id.Id >= 1000);
            Check.Equal(warning.Id.Name, warning.Values["Status"].ToString());
            Until("the program's own handler gets lines too", () => own != 0);
        }
    }
}
