using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;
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
        /// Whether a build tool runs the program: the one that writes OpenAPI documents, which
        /// starts all hosted services, or <c>dotnet ef</c>.
        /// </summary>
        private static readonly bool IsBuild = new[] { "GetDocument.Insider", "ef" }
            .Contains(Assembly.GetEntryAssembly()?.GetName().Name);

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

        /// <summary>Held while the node opens, and while the sources load.</summary>
        private readonly object starting = new object();
        private readonly object stopping = new object();
        private readonly string name;
        private readonly IServiceProvider services;
        private readonly GossipHostOptions options;
        private readonly IHostApplicationLifetime? lifetime;
        private readonly StopTracker? stops;
        private readonly NodeLog log;
        private readonly Lazy<Node> node;
        private readonly Lazy<bool> isIsolated;
        private readonly SyncWait sync;
        private NodeMeter? meter;
        private SettingsFollower? follower;
        private CancellationToken shutdownTimeout;
        private volatile bool isClosing;
        private volatile bool hasStarted;
        private volatile bool isLeftClosed;
        private bool hasFollowers;
        private TimeSpan runCancellation;
        private bool isShuttingDown;

        /// <summary>The type that fakes INode, if the start has found one.</summary>
        private volatile string? replacement;

        internal NodeService(string name, IServiceProvider services)
        {
            using NonBlocking creating = NonBlocking.Enter();
            this.name = name;
            this.services = services;
            options = NodeSection.OptionsOf(services, name);
            log = new NodeLog(services.GetService<ILoggerFactory>());
            node = new Lazy<Node>(Open);
            isIsolated = new Lazy<bool>(() => options.ExplicitIsolated
                ?? services.GetRequiredService<TestDoubles>().HasTestServer(services));
            bool isJoin = name.Length == 0 && services.GetService<JoinMarker>() != null;
            sync = new SyncWait(services, options, isJoin, log);
            lifetime = services.GetService<IHostApplicationLifetime>();
            stops = services.GetService<StopTracker>();
            // Only this comes after each step of each service, whatever their order. The host does
            // not await it, so it has to block.
            lifetime?.ApplicationStopped.Register(() => CloseAsync().GetAwaiter().GetResult());
        }

        /// <summary>The node. Opened on first use, at the latest when the host starts.</summary>
        internal Node Node => node.IsValueCreated ? node.Value : OpenUnlessFaked();

        /// <summary>The node for the application, whose first read must see the cluster.</summary>
        internal Node SyncedNode
        {
            get
            {
                if (!sync.IsOver && !IsBuild)
                {
                    // A backplane has to listen before it syncs.
                    sync.Run(() => Node.Setting("backplane") == "on" ? null : Node);
                }
                return Node;
            }
        }

        internal bool HasStarted => hasStarted;

        internal bool HasWaited => sync.IsOver || isLeftClosed;

        internal bool IsEnabled => options.Enabled;

        internal bool IsIsolated => isIsolated.Value;

        internal bool WarmsUp => options.WarmUp && lifetime != null;

        internal bool IsStopping => lifetime?.ApplicationStopping.IsCancellationRequested == true;

        internal NodeLog Log => log;

        /// <summary>Whether a configuration source is waiting for its first valid load.</summary>
        internal bool IsLoading => sources.Any(source => !source.IsLoaded);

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
            return found as T ?? (mayUseNode ? SyncedNode as T : null)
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

        /// <summary>Joins the cluster, and loads the configuration sources.</summary>
        internal void Start() => LoadSources(null);

        /// <summary>Joins and loads for one options type, or with null for good.</summary>
        /// <remarks>On this thread, because a container may hold a lock meanwhile.</remarks>
        internal void LoadSources(Func<SharedCheck>? check)
        {
            if (hasStarted || IsStopping)
            {
                return;
            }
            using NonBlocking loading = NonBlocking.Enter();
            // The thread that has this lock may need the options that the caller is creating.
            TimeSpan patience = check == null ? Timeout.InfiniteTimeSpan : Node.JoinTimeout;
            if (!Monitor.TryEnter(starting, patience))
            {
                return;
            }
            Monitor.Exit(starting);
            sync.Run(OpenUnlessReplaced);
            if (!Monitor.TryEnter(starting, patience))
            {
                return;
            }
            try
            {
                if (!hasStarted)
                {
                    AddFollowers();
                    sources.ToList().ForEach(source => source.Load(check?.Invoke(), services));
                    hasStarted = check == null;
                }
            }
            finally
            {
                Monitor.Exit(starting);
            }
        }

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            if (!hasStarted)
            {
                using CancellationTokenRegistration link = cancellationToken.Register(sync.Abort);
                await Background.Block(Start).ConfigureAwait(false);
            }
        }

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        /// <summary>Keeps the web server open until clients have stopped picking it.</summary>
        public Task StoppingAsync(CancellationToken cancellationToken) =>
            node.IsValueCreated ? BeginShutdownAsync(Node) : Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken)
        {
            shutdownTimeout = cancellationToken;
            return lifetime == null ? CloseAsync() : Task.CompletedTask;
        }

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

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

        private void AddFollowers()
        {
            foreach (SharedConfiguration source in Configurations.Where(_ => !hasFollowers))
            {
                if (FindFor<ISharedValues>("The configuration source") is ISharedValues values)
                {
                    string application =
                        services.GetService<IHostEnvironment>()?.ApplicationName ?? string.Empty;
                    // A test's fake gets no writes that it does not expect.
                    LastGoodValues? lastGood = values is INode && node.IsValueCreated
                        ? new LastGoodValues(Node, application, source.Prefix)
                        : null;
                    sources.Add(new SharedFollower(source, values, lastGood, log));
                }
            }
            hasFollowers = true;
        }

        private Node? OpenUnlessReplaced()
        {
            if (!isLeftClosed && (IsBuild || !IsEnabled || IsReplaced()))
            {
                isLeftClosed = true;
                log.NotOpened(name, IsBuild ? "the program was started by a build"
                    : IsEnabled ? "another service replaces it" : "Enabled is false");
            }
            return isLeftClosed ? null : Node;
        }

        /// <summary>Whether INode exists without this node. A wrapper opens the node.</summary>
        private bool IsReplaced()
        {
            AsyncServiceScope scope = services.CreateAsyncScope();
            try
            {
                if (!(Find(scope.ServiceProvider, name) is INode found) || node.IsValueCreated)
                {
                    return false;
                }
                replacement = TestDoubles.NameIfFake(found.GetType());
                return true;
            }
            finally
            {
                scope.DisposeAsync().AsTask().GetAwaiter().GetResult();
            }
        }

        private Node OpenUnlessFaked()
        {
            TestDoubles.InterruptTrial();
            using NonBlocking opening = NonBlocking.Enter();
            if (!IsBuild && IsEnabled && options.ExplicitIsolated == null && (replacement
                ?? services.GetRequiredService<TestDoubles>().FindFake(services, name)) is { } fake)
            {
                throw new InvalidOperationException($"{fake} replaces INode, but a service needs"
                    + " the real node, which would join the configured cluster and run its jobs."
                    + " Set GossipHostOptions.Isolated to true in a test, or to false to join.");
            }
            lock (starting)
            {
                return node.Value;
            }
        }

        /// <summary>A host that is disposed of without a stop has usually failed.</summary>
        private string? FindExitError() => Unwinding.Recent is Exception error
            ? Node.TextOf(error)
            : stops?.HasBegun == true && !lifetime!.ApplicationStarted.IsCancellationRequested
                ? "the host failed to start"
                : null;

        /// <summary>ApplicationStopping and StoppingAsync race to call this.</summary>
        private Task BeginShutdownAsync(Node opened)
        {
            lock (stopping)
            {
                if (!isShuttingDown)
                {
                    isShuttingDown = true;
                    // First, because the node ignores an error once its shutdown has begun.
                    if (services.GetService<HostFailure>()?.Find(services) is Exception error)
                    {
                        opened.ReportExitError(Node.TextOf(error));
                    }
                    opened.CancelRunsAfter(runCancellation);
                }
            }
            return opened.BeginShutdownAsync();
        }

        private IEnumerable<string> OtherBinds() => services.GetServices<Registration>()
            .Where(other => other.Name != name)
            .Select(other => services.GetRequiredKeyedService<NodeService>(other.Name).FutureBind())
            .OfType<string>();

        /// <summary>The configured address, if the node has yet to bind it.</summary>
        private string? FutureBind()
        {
            if (node.IsValueCreated || !IsEnabled || IsIsolated)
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
                IsIsolated ? Isolate(given) : new NodeSettings(given) { Log = null };
            // The host handles the signals. The node would close under the requests.
            settings.LeaveOnTermination &= lifetime == null;
            settings.SetDefault("log_level", log.LowestEnabled());
            runCancellation = HostTimeouts.RunCancellation(services, settings);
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
                if (name.Length == 0)
                {
                    services.GetService<ServiceDirectory>()?.Attach(opened);
                }
                if (Configurations.Any())
                {
                    opened.AddGauge("cluster_gossip_config_rejected_keys",
                        "Shared configuration keys that failed validation.",
                        () => RejectedKeys.Length);
                }
                meter = new NodeMeter(opened, name, services.GetService<IMeterFactory>());
                WarmUp? warmUp = weight == null ? null : new WarmUp(opened, weight, lifetime!);
                // A reload must not give an isolated node the configured seeds.
                follower = IsIsolated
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
                services.GetRequiredService<JobDrain>().Add(opened);
            }
            opened.FindExitError = FindExitError;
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
            lifetime?.ApplicationStopping.Register(() => _ = BeginShutdownAsync(opened));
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
