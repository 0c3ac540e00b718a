using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Examples;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Runs examples/dotnet/Leader in three hosts.</summary>
    public sealed class LeaderExampleTests : HostFixture
    {
        public async Task AnotherHostContinuesTheReports()
        {
            using IHost first = await Started("");
            using IHost second = await Started(NodeOf(first).Address);
            using IHost third = await Started(NodeOf(first).Address);
            List<IHost> hosts = new() { first, second, third };
            Node reader = Open(NodeOf(first));
            await reader.WaitSyncedAsync(Patience);
            // Hosts that all worked would take turns.
            ConcurrentQueue<string> writers = new();
            using Subscription reports = reader.Subscribe(
                new ChangeFilter { Shared = true }, change => writers.Enqueue(change.Member));
            Until("one host writes four reports in a row", () =>
                writers.TakeLast(4).GroupBy(id => id).Any(writer => writer.Count() == 4));
            Entry report = reader.GetShared("report");
            IHost leader = hosts.Single(host => NodeOf(host).Id == report.Member);
            await InTime(leader.StopAsync());
            Until("another host reports", () => reader.GetShared("report").Member != report.Member);
            Until("the numbers go on",
                () => reader.GetShared("report").As<long>() > report.As<long>());
            hosts.Remove(leader);
            await InTime(Task.WhenAll(hosts.Select(host => host.StopAsync())));
        }

        public async Task ReportsContinueAfterAValueOfTheWrongType()
        {
            using IHost host = await Started("");
            NodeOf(host).Share("report", "25O");
            Until("it reports", () => NodeOf(host).GetShared("report").Value is long);
            await InTime(host.StopAsync());
        }

        [Slow]
        public async Task HostReportsAgainAfterABan()
        {
            Node reader = Open();
            using IHost host = await Started(reader.Address);
            long Reports() => reader.GetShared("report")?.As<long>() ?? 0;
            Until("it reports", () => Reports() > 0);
            reader.Ban(NodeOf(host).Id);
            Until("it is banned", () => NodeOf(host).State == NodeState.Banned);
            // Long enough for the work and the next campaign to meet the ban.
            await Task.Delay(2000);
            long before = Reports();
            reader.Unban(NodeOf(host).Id);
            Until("it reports again", () => Reports() > before + 4);
            await InTime(host.StopAsync());
        }

        private async Task<IHost> Started(string seed)
        {
            IHost host = Leader.Build(
                "--Logging:LogLevel:Default=None",
                // Otherwise each host watches all files below the current folder.
                "--hostBuilder:reloadConfigOnChange=false",
                "--Gossip:Cluster=" + ClusterName,
                "--Gossip:Bind=127.0.0.1:0",
                "--Gossip:Seeds=" + seed);
            await host.StartAsync();
            return host;
        }
    }
}
