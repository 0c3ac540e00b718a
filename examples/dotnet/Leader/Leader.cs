// A BackgroundService that works on one host only. Another host takes over when that one stops or
// crashes, and continues at the number of the last report, which is a shared value.

using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Examples
{
    internal sealed class Leader : BackgroundService
    {
        // Two hosts must agree. There are never two leaders while at most three run.
        private const int Quorum = 2;

        private static readonly TimeSpan Lease = TimeSpan.FromSeconds(1);

        private readonly Node node;

        public Leader(Node node)
        {
            this.node = node;
        }

        internal static IHost Build(params string[] arguments)
        {
            HostApplicationBuilder builder = Host.CreateApplicationBuilder(arguments);
            builder.Services.AddClusterGossip(builder.Configuration.GetSection("Gossip"));
            builder.Services.AddHostedService<Leader>();
            return builder.Build();
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            while (!stoppingToken.IsCancellationRequested)
            {
                // Resigns at the end of this block, so only after the work has ended.
                using Leadership lead = await node.LeadAsync(
                    "reports", Quorum, Lease, cancellationToken: stoppingToken);
                using CancellationTokenSource work =
                    CancellationTokenSource.CreateLinkedTokenSource(lead.Token, stoppingToken);
                try
                {
                    await ReportAsync(lead.Term, work.Token);
                }
                catch (OperationCanceledException) when (work.IsCancellationRequested)
                {
                    Console.WriteLine($"term {lead.Term} has ended");
                }
            }
        }

        private static void Main(string[] arguments) => Build(arguments).Run();

        private async Task ReportAsync(ulong term, CancellationToken cancellationToken)
        {
            using PeriodicTimer timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
            while (await timer.WaitForNextTickAsync(cancellationToken))
            {
                long number = (node.GetShared("report")?.As<long>() ?? 0) + 1;
                // A real job gives the term to its database, which refuses a lower one.
                Console.WriteLine($"report {number} in term {term}");
                node.Share("report", number);
            }
        }
    }
}
