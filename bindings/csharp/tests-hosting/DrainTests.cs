using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Tests that a stopping host gives up its keys, and that no request fails.</summary>
    public sealed class DrainTests : HostFixture
    {
        public async Task KeysMoveAtTheStopAndAReloadDoesNotUndoThat()
        {
            Node other = Open();
            using IHost host = await Started("'Weight': 3", other);
            BeginStop(host);
            Check.Equal(other.Id, NodeOf(host).Owners("key", 2).Single().Id);
            Reload(host, $"'Seeds': '{other.Address}', 'Weight': 5, 'Tags': 'role=web'");
            AwaitLine("RestartNeeded", "weight");
            Until("the tags follow", () => other.Members().Any(m => m.Tags.ContainsKey("role")));
            Check.Equal(other.Id, other.Owners("key", 2).Single().Id);
            Check.Equal(2, other.Members().Count);
            AwaitLine("Draining");
        }

        public async Task HostKeepsItsKeysIfItIsNeededOrAsked()
        {
            using IHost alone = Build("");
            await alone.StartAsync();
            using IHost needed = await Started("'OwnersMin': 2", Open());
            using IHost asked = await Started("'Drain': false", Open());
            foreach (IHost host in new[] { alone, needed, asked })
            {
                BeginStop(host);
                Check.True(NodeOf(host).Owns("key", 2), "it is an owner");
            }
            Check.True(Logged.All(line => line.Id.Name != "Draining"), "none has drained");
        }

        public async Task WeightReturnsWhenTheOtherOwnerGoes()
        {
            Node other = Open();
            using IHost host = await Started("'Weight': 3", other);
            BeginStop(host);
            Check.Equal("0", NodeOf(host).Setting("weight"));
            other.Dispose();
            Until("the weight is back", () => NodeOf(host).Setting("weight") == "3");
        }

        public async Task LastMemberWithATagAnswersItsRequests()
        {
            using IHost host = await Started("'Tags': 'role=web'", Open());
            Node node = NodeOf(host);
            BeginStop(host);
            Check.Throws<GossipException>(() => node.Owns("key", tag: "role=db"));
            Check.Equal("0", node.Setting("weight"));
            Check.Equal(node.Id, node.Owners("key", tag: "role=web").Single().Id);
        }

        public async Task HostsThatStopTogetherAlwaysHaveAnOwner()
        {
            using IHost first = Build("");
            await first.StartAsync();
            using IHost second = await Started("'Weight': 1", NodeOf(first));
            Node[] nodes = { NodeOf(first), NodeOf(second) };
            Task stops = Task.WhenAll(
                Task.Run(() => BeginStop(first)), Task.Run(() => BeginStop(second)));
            for (int after = 0; after < 5000; after += stops.IsCompleted ? 1 : 0)
            {
                Check.True(nodes.All(node => node.Owners("key").Count == 1), "there is an owner");
            }
            await stops;
        }

        public async Task ClosedNodeDoesNotFailTheStop()
        {
            using IHost host = await Started("'Weight': 1", Open());
            NodeOf(host).Kill();
            await host.StopAsync();
            // The host catches an exception of a callback, and logs it as critical.
            Check.True(Logged.All(line => !line.Text.Contains("error occurred")), "no error");
        }

        private static void BeginStop(IHost host) =>
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        private async Task<IHost> Started(string settings, Node seed)
        {
            IHost host = Build($"'Seeds': '{seed.Address}', {settings}");
            await host.StartAsync();
            await NodeOf(host).WaitSyncedAsync(Patience);
            await seed.WaitForMembersAsync(2, Patience);
            return host;
        }
    }
}
