using System;
using System.Linq;
using System.Net.Http;
using System.Threading.Tasks;
using Examples;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Runs the programs in examples/dotnet.</summary>
    public sealed class ExampleTests : Fixture
    {
        public Task ServicesShareLoadInParallelClusters() =>
            Task.WhenAll(ShareLoad("0.25"), ShareLoad("0.5"));

        public async Task WorkersSplitJobsAndTakeOver()
        {
            using IHost first = Worker.Build(Arguments("", null));
            await first.StartAsync();
            using IHost second = Worker.Build(Arguments("", first));
            await second.StartAsync();
            bool AreSplit(int workers)
            {
                string[] shares = NodeOf(first).GetValues<string>("jobs").Values.ToArray();
                return shares.Length == workers && shares
                    .SelectMany(share => share.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                    .Select(int.Parse).Order().SequenceEqual(Enumerable.Range(0, Worker.Jobs));
            }

            Until("each job has one worker", () => AreSplit(2));
            await second.StopAsync();
            Until("the first worker has all jobs", () => AreSplit(1));
            await first.StopAsync();
        }

        private static Node NodeOf(IHost host) => host.Services.GetRequiredService<Node>();

        private async Task ShareLoad(string load)
        {
            await using WebApplication first = Service.Build(Arguments(load, null));
            await first.StartAsync();
            await using WebApplication second = Service.Build(Arguments(load, first));
            await second.StartAsync();
            using HttpClient http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            Task<string> Get(string path) => http.GetStringAsync(second.Urls.Single() + path);

            await http.PutAsync(first.Urls.Single() + "/load/" + load, null);
            Node reader = NodeOf(second);
            Until("the load arrives", () => reader.IsSynced && reader.Get("load").Count == 1);
            Check.Equal($"{{\"{NodeOf(first).Id}\":{load}}}", await Get("/load"));
            Check.Equal("Healthy", await Get("/ready"));
            Check.Contains("# TYPE cluster_gossip_", await Get("/metrics"));
        }

        private string[] Arguments(string cluster, IHost seed) => new[]
        {
            "--urls=http://127.0.0.1:0",
            "--Logging:LogLevel:Default=None",
            // Otherwise each host watches all files below the current folder.
            "--hostBuilder:reloadConfigOnChange=false",
            "--Gossip:Cluster=" + ClusterName + cluster,
            "--Gossip:Bind=127.0.0.1:0",
            "--Gossip:Seeds=" + (seed == null ? "" : NodeOf(seed).Address),
        };
    }
}
