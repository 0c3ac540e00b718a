using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Opens a node with the host, and closes it with the host.</summary>
    [SuppressMessage("Performance", "CA1822", Justification = "Members of an interface.")]
    internal sealed class NodeService : IHostedLifecycleService, IDisposable
    {
        /// <summary>
        /// Whether the tool that writes OpenAPI documents runs the program. It starts all hosted
        /// services during a build.
        /// </summary>
        private static readonly bool IsBuild =
            Assembly.GetEntryAssembly()?.GetName().Name == "GetDocument.Insider";

        /// <summary>Longer than Kestrel's start, and shorter than a supervisor waits.</summary>
        private static readonly TimeSpan StartGrace = TimeSpan.FromSeconds(8);

        /// <summary>
        /// Time to leave after ShutdownTimeout, all of which one streaming request can use. It
        /// covers the default leave_timeout of every profile.
        /// </summary>
        private static readonly TimeSpan LeaveGrace = TimeSpan.FromSeconds(3);

        /// <summary>The settings that an isolated node keeps, besides the max_* limits.</summary>
        private static readonly string[] IsolatedSettings =
            { "id", "name", "tags", "zone", "weight", "log_level", "roster_key" };

        private readonly ConcurrentBag<SharedFollower> sources =
            new ConcurrentBag<SharedFollower>();
        private readonly string name;
        private readonly IServiceProvider services;
        private readonly GossipHostOptions options;
        private readonly IHostApplicationLifetime? lifetime;
        private readonly StopTracker? stops;
        private readonly NodeLog log;
        private readonly Lazy<Node> node;

        /// <summary>Whether the host's join call has added this node.</summary>
        private readonly bool isJoin;
        private NodeMeter? meter;
        private SettingsFollower? follower;
        private CancellationToken shutdownTimeout;
        private volatile bool isClosing;
        private volatile bool isStarting;
        private bool hasStartedEarly;

        /// <summary>The type that replaces INode, and may be a fake.</summary>
        private volatile string? replacement;

        internal NodeService(string name, IServiceProvider services)
        {
            this.name = name;
            this.services = services;
            options = NodeSection.OptionsOf(services, name);
            log = new NodeLog(services.GetService<ILoggerFactory>());
            node = new Lazy<Node>(Open);
            isJoin = name.Length == 0 && services.GetService<JoinMarker>() != null;
            lifetime = services.GetService<IHostApplicationLifetime>();
            stops = services.GetService<StopTracker>();
            // Only this comes after each step of each service, whatever their order. The host does
            // not await it, so it has to block.
            lifetime?.ApplicationStopped.Register(() => CloseAsync().GetAwaiter().GetResult());
        }

        /// <summary>The node. Opened on first use, at the latest when the host starts.</summary>
        internal Node Node => node.Value;

        internal bool IsEnabled => options.Enabled;

        internal bool IsIsolated => options.Isolated;

        internal bool WarmsUp => options.WarmUp && lifetime != null;

        internal bool IsStopping => lifetime?.ApplicationStopping.IsCancellationRequested == true;

        internal NodeLog Log => log;

        /// <summary>Whether a configuration source is waiting for its first valid load.</summary>
        internal bool IsLoading =>
            (isStarting && Configurations.Any()) || sources.Any(source => !source.IsLoaded);

        internal string[] RejectedKeys => sources.SelectMany(source => source.RejectedKeys)
            .Distinct().Order(StringComparer.Ordinal).ToArray();

        private IEnumerable<SharedConfiguration> Configurations =>
            services.GetKeyedServices<SharedConfiguration>(name);

        /// <summary>The service <see cref="INode"/> of a name, which may be a fake.</summary>
        internal static INode? Find(IServiceProvider services, string name) =>
            Find<INode>(services, name);

        /// <summary>
        /// The default implementation of an interface of the node. A test that fakes
        /// <see cref="INode"/> must not get a node that joins the configured cluster.
        /// </summary>
        internal T Implement<T>()
            where T : class
        {
            INode? found;
            try
            {
                found = Find(services, name);
            }
            catch (InvalidOperationException) when (!IsEnabled)
            {
                throw new NodeUnavailableException("GossipHostOptions.Enabled is false. Set it to"
                    + $" true, or register a fake {typeof(T).Name}.");
            }
            // A wrapper of the real node has opened it.
            bool mayUseNode = node.IsValueCreated || (IsEnabled && options.Isolated);
            return found as T ?? (mayUseNode ? Node as T : null)
                ?? throw new NodeUnavailableException($"{found?.GetType().Name} replaces INode;"
                    + $" register an {typeof(T).Name} too, or set GossipHostOptions.Isolated.");
        }

        /// <summary>The service that a host feature needs; null if it must not run.</summary>
        internal T? FindFor<T>(string feature)
            where T : class
        {
            try
            {
                return IsBuild ? null : Find<T>(services, name);
            }
            catch (NodeUnavailableException error)
            {
                log.NotStarted(feature, error.Message);
                return null;
            }
        }

        /// <summary>The node for a feature without an interface; null if it must not run.</summary>
        internal Node? FindNodeFor(string feature)
        {
            try
            {
                return IsBuild ? null : Implement<Node>();
            }
            catch (NodeUnavailableException)
            {
                log.NotStarted(feature, "The node is disabled or replaced by a fake. To run this"
                    + " feature in a test, enable the node and set GossipHostOptions.Isolated.");
                return null;
            }
        }

        /// <summary>The blocking form of the start, for <see cref="EarlyStart"/>.</summary>
        internal void StartEarly(CancellationToken cancellationToken)
        {
            if (!hasStartedEarly && lifetime?.ApplicationStopping.IsCancellationRequested != true)
            {
                hasStartedEarly = true;
                JoinUntilSignalAsync(cancellationToken).GetAwaiter().GetResult();
                // On this thread, because a container may hold a lock while it creates a service.
                StartSources();
            }
        }

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            if (!hasStartedEarly && lifetime?.ApplicationStopping.IsCancellationRequested != true)
            {
                isStarting = true;
                await JoinUntilSignalAsync(cancellationToken).ConfigureAwait(false);
                StartSources();
                isStarting = false;
            }
        }

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        /// <summary>Keeps the web server open until clients have stopped picking it.</summary>
        public Task StoppingAsync(CancellationToken cancellationToken) =>
            node.IsValueCreated ? Node.BeginShutdownAsync() : Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken)
        {
            shutdownTimeout = cancellationToken;
            return lifetime == null ? CloseAsync() : Task.CompletedTask;
        }

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        /// <summary>Waits until the jobs have returned, or their time to stop is over.</summary>
        internal Task StopJobsAsync(CancellationToken cancellationToken) =>
            node.IsValueCreated ? Node.StopJobsAsync(cancellationToken) : Task.CompletedTask;

        public void Dispose()
        {
            while (sources.TryTake(out SharedFollower? source))
            {
                source.Dispose();
            }
            follower?.Dispose();
            if (node.IsValueCreated && !isClosing)
            {
                meter?.Freeze();
                Node.Dispose();
            }
            meter?.Dispose();
        }

        private static T? Find<T>(IServiceProvider services, string name)
            where T : class =>
            (name.Length == 0 ? services.GetService<T>() : null)
                ?? services.GetKeyedService<T>(name);

        private NodeSettings Isolate(NodeSettings given)
        {
            NodeSettings settings =
                new NodeSettings { Cluster = "isolated-" + Guid.NewGuid(), Bind = "127.0.0.1:0" };
            foreach (string setting in GossipLibrary.Settings.Select(each => each.Name))
            {
                if (IsolatedSettings.Contains(setting)
                    || setting.StartsWith("max_", StringComparison.Ordinal))
                {
                    settings[setting] = given[setting];
                }
            }
            return settings;
        }

        private static async Task LeaveAsync(Node node)
        {
            try
            {
                await node.LeaveAsync().ConfigureAwait(false);
            }
            catch (Exception error) when (error is GossipException
                || error is ObjectDisposedException)
            {
                // The node has left, failed or was closed before.
            }
        }

        private void StartSources()
        {
            // A check may need the values of a source without validation.
            foreach (var source in Configurations.OrderBy(each => each.Validation != null))
            {
                if (FindFor<ISharedValues>("The configuration source") is ISharedValues values)
                {
                    SharedFollower started = new SharedFollower(source, values, services, log);
                    sources.Add(started);
                    started.Start();
                }
            }
        }

        private async Task JoinUntilSignalAsync(CancellationToken cancellationToken)
        {
            CancellationToken stopping = lifetime?.ApplicationStopping ?? default;
            using CancellationTokenSource wait =
                CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            CancellationTokenRegistration signal = stopping.Register(() => FinishStart(wait));
            try
            {
                await JoinAsync(wait.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                // A signal during the wait is no failure of the start.
            }
            finally
            {
                signal.Unregister();
            }
        }

        private async Task JoinAsync(CancellationToken cancellationToken)
        {
            if (IsBuild || !IsEnabled || await IsReplacedAsync().ConfigureAwait(false))
            {
                log.NotOpened(name, IsBuild ? "the program was started by a build"
                    : IsEnabled ? "another service replaces it" : "Enabled is false");
                return;
            }
            Node opened = Node;
            if (isJoin && !options.HasSyncTimeout)
            {
                await opened.WaitSyncedAsync(Node.JoinTimeout, cancellationToken)
                    .ConfigureAwait(false);
                return;
            }
            if (options.SyncTimeout == TimeSpan.Zero)
            {
                return;
            }
            try
            {
                const string Bootstrap = "bootstrap_timeout";
                var effective = new NodeSettings { [Bootstrap] = opened.Setting(Bootstrap) };
                TimeSpan timeout = options.SyncTimeoutFor(effective.BootstrapTimeout!.Value);
                await opened.WaitSyncedAsync(timeout, cancellationToken).ConfigureAwait(false);
            }
            catch (GossipException error)
            {
                log.NotSynced(error.Message);
            }
        }

        /// <summary>
        /// Ends the wait of the start, and holds the stop back until the other services have
        /// started. Kestrel would abort the process if its start were cancelled. The latest
        /// callback of a token runs first, so the host has not cancelled the start yet.
        /// </summary>
        private void FinishStart(CancellationTokenSource wait)
        {
            try
            {
                _ = wait.CancelAsync();
            }
            catch (ObjectDisposedException)
            {
                // The wait has ended at this moment.
            }
            lifetime!.ApplicationStarted.WaitHandle.WaitOne(StartGrace);
        }

        /// <summary>Whether INode exists without this node. A wrapper opens the node.</summary>
        private async Task<bool> IsReplacedAsync()
        {
            AsyncServiceScope scope = services.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                bool wasOpen = node.IsValueCreated;
                INode? found = Find(scope.ServiceProvider, name);
                if (found != null && wasOpen == node.IsValueCreated && !IsNodeOrWrapper(found))
                {
                    replacement = found.GetType().Name;
                }
                if (wasOpen)
                {
                    WarnIfReplaced(Node);
                }
                return found != null && !node.IsValueCreated;
            }
        }

        [UnconditionalSuppressMessage("Trimming", "IL2075",
            Justification = "The constructor that created the object is never trimmed.")]
        private static bool IsNodeOrWrapper(INode found) => found is Node
            || found.GetType().GetConstructors().SelectMany(each => each.GetParameters())
                .Any(parameter => typeof(INode).IsAssignableFrom(parameter.ParameterType));

        /// <summary>Only a warning, because a lazy wrapper looks the same as a fake.</summary>
        private void WarnIfReplaced(Node opened)
        {
            if (replacement != null && !options.Isolated)
            {
                log.JoinedDespiteFake(replacement, opened.Setting("cluster"));
            }
        }

        private IEnumerable<string> OtherBinds() => services.GetServices<Registration>()
            .Where(other => other.Name != name)
            .Select(other => services.GetRequiredKeyedService<NodeService>(other.Name).FutureBind())
            .OfType<string>();

        /// <summary>The configured address, if the node has yet to bind it.</summary>
        private string? FutureBind()
        {
            if (node.IsValueCreated || !IsEnabled || options.Isolated)
            {
                return null;
            }
            try
            {
                return services.GetRequiredService<IOptionsFactory<NodeSettings>>().Create(name)
                    .Resolve("bind");
            }
            catch (Exception)
            {
                // Wrong settings are an error only when their own node opens.
                return null;
            }
        }

        private async Task CloseAsync()
        {
            if (!node.IsValueCreated)
            {
                return;
            }
            isClosing = true;
            follower?.Dispose();
            using CancellationTokenSource grace = new CancellationTokenSource();
            using CancellationTokenRegistration link =
                shutdownTimeout.Register(() => grace.CancelAfter(LeaveGrace));
            // Announces the departure also if no time is left.
            await LeaveAsync(Node).WaitAsync(grace.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            meter?.Freeze();
            if (!await Node.TryCloseAsync(grace.Token).ConfigureAwait(false))
            {
                log.StopTimedOut();
            }
        }

        private Node Open()
        {
            if (IsBuild)
            {
                // A service needs a node, and an error would fail the build.
                return new Node(
                    new NodeSettings { Cluster = "build-" + Guid.NewGuid(), Bind = "127.0.0.1:0" });
            }
            if (!IsEnabled)
            {
                throw new InvalidOperationException(
                    "A service needs the node" + (name.Length == 0 ? string.Empty : " " + name)
                    + ", but GossipHostOptions.Enabled is false. Set it to true, or let the"
                    + " service take INode and register a fake.");
            }
            NodeSettings given =
                services.GetRequiredService<IOptionsMonitor<NodeSettings>>().Get(name);
            NodeSettings settings =
                options.Isolated ? Isolate(given) : new NodeSettings(given) { Log = null };
            // The host handles the signals. The node would close under the requests.
            settings.LeaveOnTermination &= lifetime == null;
            settings.SetDefault("log_level", log.LowestEnabled());
            settings.SetDefault("leave_timeout", HostTimeouts.JobStop(services));
            string? weight = WarmsUp ? settings.Resolve(Drainer.Weight) : null;
            if (weight != null)
            {
                settings.Weight = 0;
            }
            Node opened = PortReservation.Open(settings, OtherBinds());
            try
            {
                log.Attach(opened, name, given.Log);
                WarnIfReplaced(opened);
                if (Configurations.Any(source => source.Validation != null))
                {
                    opened.AddGauge("cluster_gossip_config_rejected_keys",
                        "Shared configuration keys that failed validation.",
                        () => RejectedKeys.Length);
                }
                meter = new NodeMeter(opened, name, services.GetService<IMeterFactory>());
                WarmUp? warmUp = weight == null ? null : new WarmUp(opened, weight, lifetime!);
                // A reload must not give an isolated node the configured seeds.
                follower = options.Isolated
                    ? null
                    : new SettingsFollower(services, name, (opened, warmUp), given, log);
            }
            catch
            {
                opened.Dispose();
                throw;
            }
            if (stops != null)
            {
                stops.HasOpenNode = true;
            }
            PrepareShutdown(opened);
            return opened;
        }

        private void PrepareShutdown(Node opened)
        {
            if (options.LeaveEarly)
            {
                lifetime?.ApplicationStopping.Register(() => _ = LeaveAsync(opened));
            }
            else if (options.Drain)
            {
                lifetime?.ApplicationStopping.Register(() =>
                {
                    follower?.Hold(Drainer.Weight);
                    new Drainer(opened, log).Begin();
                });
            }
            // Does not wait for StoppingAsync, which another service can delay.
            lifetime?.ApplicationStopping.Register(() => _ = opened.BeginShutdownAsync());
        }

        /// <summary>Shows that the host's join call has added the default node.</summary>
        internal sealed class JoinMarker
        {
        }

        /// <summary>Lists a node, because keyed services cannot be enumerated.</summary>
        internal sealed class Registration
        {
            internal Registration(string name) => Name = name;

            internal string Name { get; }
        }
    }
}
