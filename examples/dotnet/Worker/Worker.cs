// Workers that split jobs among themselves. When a worker comes or goes, only its share moves.
// Two workers may run one job while their views differ, so a job must tolerate that.

using System;
using System.Linq;
using System.Runtime.InteropServices;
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
            builder.AddClusterGossip("workers");
            builder.Services.AddHostedService<Worker>();
            return builder.Build();
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            // The first change comes when the node is synced. The token ends the loop.
            ChangeFilter owners = new ChangeFilter { Kinds = ChangeKind.Owners };
            await foreach (Change _ in node.Changes(owners, stoppingToken))
            {
                // A real worker starts and stops its jobs here.
                string own = string.Join(' ', Enumerable.Range(0, Jobs).Where(Owns));
                node.Set("jobs", own);
                Console.WriteLine("my jobs: " + own);
            }
        }

        private bool Owns(int job)
        {
            try
            {
                return node.Owns($"job-{job}");
            }
            catch (GossipException error) when (error.Status == GossipStatus.NotReady)
            {
                // Another change comes when there is an answer again.
                return false;
            }
        }

        private static void Main(string[] arguments)
        {
            IHost host = Build(arguments);
            var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
            // The host handles SIGTERM and Ctrl-C, but not a closed terminal.
            using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
            {
                signal.Cancel = true;
                lifetime.StopApplication();
            });
            host.Run();
        }
    }
}
