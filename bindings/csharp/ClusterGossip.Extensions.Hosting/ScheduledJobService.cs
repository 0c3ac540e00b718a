using System;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Registers a schedule when the host has started. Gives each run a scope.</summary>
    internal sealed class ScheduledJobService : IHostedLifecycleService
    {
        private readonly IServiceProvider services;
        private readonly NodeService node;
        private readonly Type jobType;
        private readonly string name;
        private readonly string expression;
        private readonly GossipScheduleOptions options;
        private volatile GossipSchedule? schedule;

        internal ScheduledJobService(IServiceProvider services, Type jobType, string name,
            string expression, GossipScheduleOptions options)
        {
            node = services.GetRequiredKeyedService<NodeService>(Options.DefaultName);
            (this.services, this.jobType) = (services, jobType);
            (this.name, this.expression, this.options) = (name, expression, options);
        }

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        /// <summary>A run may need any other hosted service, such as a migration.</summary>
        public Task StartedAsync(CancellationToken cancellationToken)
        {
            if (!node.IsStopping)
            {
                schedule = node.FindNodeFor(jobType.Name)
                    ?.Schedule(name, expression, RunAsync, options);
            }
            return Task.CompletedTask;
        }

        public Task StoppingAsync(CancellationToken cancellationToken)
        {
            schedule?.Dispose();
            return Task.CompletedTask;
        }

        /// <summary>Keeps the services that were added earlier open for a running slot.</summary>
        public Task StopAsync(CancellationToken cancellationToken) =>
            schedule == null ? Task.CompletedTask : node.StopJobsAsync(cancellationToken);

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        private async Task RunAsync(ScheduledRun run, CancellationToken token)
        {
            try
            {
                AsyncServiceScope scope = services.CreateAsyncScope();
                await using var disposal = scope.ConfigureAwait(false);
                var job = (IScheduledJob)scope.ServiceProvider.GetRequiredService(jobType);
                await job.RunAsync(run, token).ConfigureAwait(false);
            }
            catch (Exception error)
                when (!(error is OperationCanceledException && token.IsCancellationRequested))
            {
                // The node's warning has no stack trace.
                node.Log.ScheduledJobFailed(jobType.Name, error);
                throw;
            }
        }
    }
}
