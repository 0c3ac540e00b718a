using System;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Runs a new instance of a hosted service in each term of this node.</summary>
    internal sealed class LeaderService : BackgroundService
    {
        private readonly IServiceProvider services;
        private readonly NodeService node;
        private readonly Type serviceType;
        private readonly string election;
        private readonly LeaderJobOptions options;

        internal LeaderService(IServiceProvider services, string name, Type serviceType,
            string election, LeaderJobOptions options)
        {
            node = services.GetRequiredKeyedService<NodeService>(name);
            (this.services, this.serviceType) = (services, serviceType);
            (this.election, this.options) = (election, options);
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
            node.FindFor<ILeaderElection>(serviceType.Name)
                ?.RunAsLeaderAsync(election, RunTermAsync, options, stoppingToken)
                ?? Task.CompletedTask;

        private async Task RunTermAsync(ILeadership lead, CancellationToken token)
        {
            AsyncServiceScope scope = services.CreateAsyncScope();
            await using var disposal = scope.ConfigureAwait(false);
            scope.ServiceProvider.GetRequiredService<CurrentTerm>().Lead = lead;
            var service = (IHostedService)scope.ServiceProvider.GetRequiredService(serviceType);
            Task work = Task.CompletedTask;
            try
            {
                await service.StartAsync(token).ConfigureAwait(false);
                work = (service as BackgroundService)?.ExecuteTask ?? work;
                await work.WaitAsync(token).ConfigureAwait(false);
                // A finished service keeps the lease. Otherwise it would run again at once.
                await Task.Delay(Timeout.Infinite, token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (token.IsCancellationRequested)
            {
                // The term has ended, or the host is stopping.
            }
            finally
            {
                // No timeout, because the lease must not be released while the service runs.
                await service.StopAsync(CancellationToken.None).ConfigureAwait(false);
            }
            if (!work.IsCanceled)
            {
                await work.ConfigureAwait(false);
            }
        }

        /// <summary>Passes the term to the services of its scope.</summary>
        internal sealed class CurrentTerm
        {
            internal ILeadership? Lead { get; set; }
        }
    }
}
