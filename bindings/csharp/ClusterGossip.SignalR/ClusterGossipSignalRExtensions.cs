using System;
using System.Linq;
using ClusterGossip;
using ClusterGossip.SignalR;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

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
    /// Adds a backplane for the servers that use this cluster name. All switches of
    /// <see cref="GossipBackplaneOptions"/> are on, so that it behaves like the Redis backplane.
    /// </summary>
    public static ISignalRServerBuilder AddClusterGossipBackplane(
        this ISignalRServerBuilder builder, string cluster,
        Action<GossipBackplaneOptions>? configure = null) =>
        AddOptions(builder.AddClusterGossip(cluster), configure);

    /// <summary>Adds the recommended backplane, with node settings from a section.</summary>
    public static ISignalRServerBuilder AddClusterGossipBackplane(
        this ISignalRServerBuilder builder, IConfiguration section,
        Action<GossipBackplaneOptions>? configure = null) =>
        AddOptions(builder.AddClusterGossip(section), configure);

    /// <summary>Adds the recommended backplane, with node settings from a callback.</summary>
    public static ISignalRServerBuilder AddClusterGossipBackplane(
        this ISignalRServerBuilder builder, Action<NodeSettings> settings,
        Action<GossipBackplaneOptions>? configure = null) =>
        AddOptions(builder.AddClusterGossip(settings), configure);

    /// <summary>
    /// Adds the recommended backplane on the application's <see cref="Node"/> if that is already
    /// registered, and otherwise on a node that only the environment configures.
    /// </summary>
    public static ISignalRServerBuilder AddClusterGossipBackplane(
        this ISignalRServerBuilder builder)
    {
        if (HasApplicationNode(builder.AddClusterGossip()))
        {
            // Of a backplane's defaults, only this one suits every node.
            const string Grace = "message_grace";
            builder.Services.PostConfigure<NodeSettings>(settings =>
                settings.SetDefault(Grace, new NodeSettings { Backplane = true }.Resolve(Grace)));
        }
        return AddOptions(builder, null);
    }

    /// <summary>
    /// Adds a backplane on the application's <see cref="Node"/> if that is already registered, and
    /// otherwise on a node that only the environment configures.
    /// </summary>
    public static ISignalRServerBuilder AddClusterGossip(this ISignalRServerBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return HasApplicationNode(builder)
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

    private static bool HasApplicationNode(ISignalRServerBuilder builder) =>
        builder.Services.Any(it => it.ServiceType == typeof(Node) && !it.IsKeyedService);

    private static ISignalRServerBuilder AddOptions(
        ISignalRServerBuilder builder, Action<GossipBackplaneOptions>? configure)
    {
        var defaults = new ConfigureOptions<GossipBackplaneOptions>(options =>
        {
            options.OrderedSends = true;
            options.IgnoreCancellation = true;
            options.WaitForUnreachableServers = true;
            options.MaxClientBacklog = 128 << 20;
        });
        // First, so that the application's earlier Configure calls override them too.
        builder.Services.Insert(
            0, ServiceDescriptor.Singleton<IConfigureOptions<GossipBackplaneOptions>>(defaults));
        if (configure != null)
        {
            builder.Services.Configure(configure);
        }
        return builder;
    }

    private static ISignalRServerBuilder AddManager(
        ISignalRServerBuilder builder, Func<IServiceProvider, Node> findNode)
    {
        builder.Services
            .AddSingleton(services => new BackplaneNode(findNode(services),
                services.GetRequiredService<IOptions<GossipBackplaneOptions>>().Value))
            .AddSingleton<IStartupFilter, ListeningStartupFilter>()
            .AddSingleton(typeof(HubLifetimeManager<>), typeof(GossipHubLifetimeManager<>));
        return builder;
    }
}
