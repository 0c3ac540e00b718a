// A BackgroundService that works on one host only. Another host takes over when that one stops or
// crashes, and continues at the number of the last report, which is a shared value.

using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Examples
{
    internal sealed class Leader : BackgroundService
    {
        private readonly ISharedValues values;
        private readonly ILeadership lead;

        public Leader(ISharedValues values, ILeadership lead)
        {
            this.values = values;
            this.lead = lead;
        }

        internal static IHost Build(params string[] arguments)
        {
            HostApplicationBuilder builder = Host.CreateApplicationBuilder(arguments);
            builder.AddClusterGossip("reports");
            builder.Services.AddLeaderService<Leader>("reports");
            return builder.Build();
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using PeriodicTimer timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
            while (await timer.WaitForNextTickAsync(stoppingToken))
            {
                long last = 0;
                if (values.GetShared("report") is Entry report && !report.TryAs(out last))
                {
                    // An exception would fail the job on every host that takes over.
                    Console.Error.WriteLine("the shared report is not an integer; starting at 1");
                }
                long number = last + 1;
                // A real job gives the term to its database, which refuses a lower one.
                Console.WriteLine($"report {number} in term {lead.Term}");
                values.Share("report", number);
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
