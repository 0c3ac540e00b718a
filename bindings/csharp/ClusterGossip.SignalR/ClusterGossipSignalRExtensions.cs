using System;
using System.Linq;
using ClusterGossip;
using ClusterGossip.SignalR;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Configuration;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Scales SignalR out over Cluster Gossip.</summary>
/// <remarks>
/// The backplane's own node is named <c>signalr</c>. Settings in code or configuration override
/// the <c>CLUSTER_GOSSIP_*</c> environment variables. A cluster name is required.
/// </remarks>
public static class ClusterGossipSignalRExtensions
{
    private const string NodeName = "signalr";

    /// <summary>
    /// Adds a backplane on the application's <see cref="Node"/> if that is already registered, and
    /// otherwise on a node that only the environment configures.
    /// </summary>
    public static ISignalRServerBuilder AddClusterGossip(this ISignalRServerBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Services.Any(it => it.ServiceType == typeof(Node) && !it.IsKeyedService)
            ? AddManager(builder, services => services.GetRequiredService<Node>())
            : builder.AddClusterGossip(_ => { });
    }

    /// <summary>Adds a backplane for the servers that use this cluster name.</summary>
    public static ISignalRServerBuilder AddClusterGossip(
        this ISignalRServerBuilder builder, string cluster)
    {
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        return builder.AddClusterGossip(settings => settings.Cluster = cluster);
    }

    /// <summary>Adds a backplane with node settings from a configuration section.</summary>
    public static ISignalRServerBuilder AddClusterGossip(
        this ISignalRServerBuilder builder, IConfiguration section)
    {
        builder.AddClusterGossip(_ => { }).Services.AddClusterGossip(section, NodeName);
        return builder;
    }

    /// <summary>Adds a backplane with node settings from a callback.</summary>
    public static ISignalRServerBuilder AddClusterGossip(
        this ISignalRServerBuilder builder, Action<NodeSettings> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services
            .AddClusterGossip(it => (it.ReadEnvironment, it.Backplane) = (true, true), NodeName)
            .Configure(NodeName, configure);
        return AddManager(builder, services => services.GetRequiredKeyedService<Node>(NodeName));
    }

    private static ISignalRServerBuilder AddManager(
        ISignalRServerBuilder builder, Func<IServiceProvider, Node> findNode)
    {
        builder.Services
            .AddSingleton(services => new BackplaneNode(findNode(services)))
            .AddSingleton<IStartupFilter, ListeningStartupFilter>()
            .AddSingleton(typeof(HubLifetimeManager<>), typeof(GossipHubLifetimeManager<>));
        return builder;
    }
}
