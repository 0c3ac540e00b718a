// Workers that split jobs among themselves. When a worker comes or goes, only its share moves.
// Two workers may run one job while their views differ, so a job must tolerate that.

using System;
using System.Linq;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Examples
{
    internal sealed class Worker : BackgroundService
    {
        internal const int Jobs = 12;

        private readonly Node node;

        public Worker(Node node)
        {
            this.node = node;
        }

        internal static IHost Build(params string[] arguments)
        {
            HostApplicationBuilder builder = Host.CreateApplicationBuilder(arguments);
            builder.Services.AddClusterGossip(builder.Configuration.GetSection("Gossip"));
            builder.Services.AddHostedService<Worker>();
            return builder.Build();
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            // The token ends the loop. Then the node leaves, and the other workers take over.
            while (true)
            {
                Topology topology = node.Topology();
                string own = string.Join(' ',
                    Enumerable.Range(0, Jobs).Where(job => Owner(job, topology) == node.Id));
                // A real worker starts its jobs here, with the token node.ValidityOf(topology).
                node.Set("jobs", own);
                Console.WriteLine("my jobs: " + own);
                await node.WaitTopologyAsync(topology, null, stoppingToken);
            }
        }

        // Rendezvous hashing. string.GetHashCode would differ between processes.
        private static string? Owner(int job, Topology topology) =>
            topology.Members.Select(member => member.Id).MaxBy(id =>
                BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"{id}/{job}"))));

        private static void Main(string[] arguments) => Build(arguments).Run();
    }
}
