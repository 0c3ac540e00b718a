using System;
using System.Linq;
using ClusterGossip;
using ClusterGossip.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection
{
    /// <summary>Adds nodes of Cluster Gossip to a .NET host.</summary>
    public static class ClusterGossipExtensions
    {
        /// <summary>
        /// Adds a <see cref="Node"/> that opens when the host starts, and leaves its cluster when
        /// all services have stopped. A second call with the same name only adds settings.
        /// </summary>
        /// <remarks>
        /// The host does not start if the settings are wrong. Log lines go to the host's loggers,
        /// and the node's counters to the meter <c>ClusterGossip</c>.
        /// </remarks>
        /// <param name="services">The services.</param>
        /// <param name="configure">
        /// Sets the settings, after those of other calls. May be null.
        /// </param>
        /// <param name="name">
        /// Name of the node, if the program has several: the key of its service.
        /// </param>
        /// <returns>The services.</returns>
        public static IServiceCollection AddClusterGossip(this IServiceCollection services,
            Action<NodeSettings>? configure = null, string? name = null)
        {
            ArgumentNullException.ThrowIfNull(services);
            string key = name ?? Options.Options.DefaultName;
            if (configure != null)
            {
                services.Configure(key, configure);
            }
            services.AddOptions();
            if (!services.Any(
                each => each.ServiceType == typeof(NodeService) && key.Equals(each.ServiceKey)))
            {
                services.AddKeyedSingleton(key, (provider, _) => new NodeService(key, provider));
                services.AddSingleton<IHostedService>(
                    provider => provider.GetRequiredKeyedService<NodeService>(key));
            }
            if (name == null)
            {
                services.TryAddSingleton(
                    provider => provider.GetRequiredKeyedService<NodeService>(key).Node);
                services.TryAddSingleton<INode>(provider => provider.GetRequiredService<Node>());
                services.TryAddSingleton(provider => Changes(provider.GetRequiredService<INode>()));
            }
            else
            {
                services.TryAddKeyedSingleton<Node>(key, (provider, _) =>
                    provider.GetRequiredKeyedService<NodeService>(key).Node);
                services.TryAddKeyedSingleton<INode>(key, (provider, _) =>
                    provider.GetRequiredKeyedService<Node>(key));
                services.TryAddKeyedSingleton<IChangeSource>(key, (provider, _) =>
                    Changes(provider.GetRequiredKeyedService<INode>(key)));
            }
            return services;
        }

        /// <summary>
        /// Adds a <see cref="Node"/> with settings from a section of the configuration.
        /// </summary>
        /// <param name="services">The services.</param>
        /// <param name="section">
        /// The section. Its keys are names of settings: <c>probe_interval</c>,
        /// <c>ProbeInterval</c> or <c>probeInterval</c>. An unknown name is an error when the host
        /// starts. It may also have the properties of <see cref="GossipHostOptions"/>. Live
        /// settings follow its changes.
        /// </param>
        /// <param name="name">Name of the node, if the program has several.</param>
        /// <returns>The services.</returns>
        public static IServiceCollection AddClusterGossip(this IServiceCollection services,
            IConfiguration section, string? name = null)
        {
            ArgumentNullException.ThrowIfNull(section);
            ArgumentNullException.ThrowIfNull(services);
            services.AddSingleton<IConfigureOptions<GossipHostOptions>>(
                new NodeSection(name ?? Options.Options.DefaultName, section));
            return services.AddClusterGossip(
                settings => ConfigurationReader.Read(section, settings), name);
        }

        /// <summary>
        /// Adds two health checks: <c>cluster-gossip-live</c> fails if the node has failed, is
        /// banned or has left, and <c>cluster-gossip-ready</c> also until its view is complete,
        /// and while the host stops. Both ask the service <see cref="INode"/>.
        /// </summary>
        /// <param name="builder">The health checks.</param>
        /// <param name="name">Name of the node, if the program has several.</param>
        /// <returns>The health checks.</returns>
        public static IHealthChecksBuilder AddClusterGossip(this IHealthChecksBuilder builder,
            string? name = null)
        {
            ArgumentNullException.ThrowIfNull(builder);
            string key = name ?? Options.Options.DefaultName;
            string suffix = name == null ? string.Empty : "-" + name;
            foreach (string tag in new[] { "live", "ready" })
            {
                builder.Add(new HealthCheckRegistration(
                    "cluster-gossip-" + tag + suffix,
                    provider => new NodeHealthCheck(provider, key, tag == "ready"),
                    null,
                    new[] { tag }));
            }
            return builder;
        }

        /// <summary>A test with a fake node must not get the real one, which would join.</summary>
        private static IChangeSource Changes(INode node) => node as IChangeSource
            ?? throw new InvalidOperationException(
                node.GetType().Name + " replaces INode; register an IChangeSource too.");
    }
}
