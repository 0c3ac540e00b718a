using System;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Whether a node takes part in its cluster, and if wanted, knows its state.</summary>
    internal sealed class NodeHealthCheck : IHealthCheck
    {
        private readonly IServiceProvider services;
        private readonly string name;
        private readonly bool synced;

        internal NodeHealthCheck(IServiceProvider services, string name, bool synced)
        {
            this.services = services;
            this.name = name;
            this.synced = synced;
        }

        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context,
            CancellationToken cancellationToken = default)
        {
            INode node;
            try
            {
                node = NodeService.Find(services, name)
                    ?? services.GetRequiredKeyedService<NodeService>(name).Node;
            }
            catch (InvalidOperationException)
                when (services.GetKeyedService<NodeService>(name)?.IsEnabled == false)
            {
                return Task.FromResult(CheckConfiguration(context, "The node is turned off."));
            }
            NodeState state = node.State;
            bool takesPart = state == NodeState.Starting || state == NodeState.Joined
                || state == NodeState.Alone;
            string text = "The node's state is " + state + ".";
            if (takesPart && synced && !node.IsSynced)
            {
                takesPart = false;
                text = "The node has not synced with its cluster yet.";
            }
            var lifetime = services.GetService<IHostApplicationLifetime>();
            if (takesPart && synced && lifetime?.ApplicationStarted.IsCancellationRequested == false
                && services.GetKeyedService<NodeService>(name)?.WarmsUp == true)
            {
                takesPart = false;
                text = "The host is starting.";
            }
            if (takesPart && synced
                && lifetime?.ApplicationStopping.IsCancellationRequested == true)
            {
                takesPart = false;
                text = "The host is stopping.";
            }
            return Task.FromResult(takesPart
                ? CheckConfiguration(context, text)
                : new HealthCheckResult(context.Registration.FailureStatus, text));
        }

        private HealthCheckResult CheckConfiguration(HealthCheckContext context, string healthy)
        {
            NodeService? service = synced ? services.GetKeyedService<NodeService>(name) : null;
            bool isLoading = service?.IsLoading == true;
            string[] keys = service?.RejectedKeys ?? Array.Empty<string>();
            string? rejected =
                keys.Length == 0 ? null : $"Rejected shared values: {string.Join(", ", keys)}.";
            if (isLoading)
            {
                return new HealthCheckResult(context.Registration.FailureStatus,
                    $"No valid shared configuration has loaded yet. {rejected}".TrimEnd());
            }
            // Every replica rejects the same value, so Unhealthy would take the service down.
            return rejected == null
                ? HealthCheckResult.Healthy(healthy)
                : HealthCheckResult.Degraded(rejected);
        }
    }
}
