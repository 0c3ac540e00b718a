using System;
using System.Diagnostics.Metrics;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Opens a node with the host, and closes it with the host.</summary>
    internal sealed class NodeService : IHostedService, IDisposable
    {
        /// <summary>
        /// Whether the tool that writes OpenAPI documents runs the program. It starts all hosted
        /// services during a build.
        /// </summary>
        private static readonly bool IsBuild =
            Assembly.GetEntryAssembly()?.GetName().Name == "GetDocument.Insider";

        /// <summary>Longer than Kestrel's start, and shorter than a supervisor waits.</summary>
        private static readonly TimeSpan StartGrace = TimeSpan.FromSeconds(8);

        private readonly string name;
        private readonly IServiceProvider services;
        private readonly GossipHostOptions options;
        private readonly IHostApplicationLifetime? lifetime;
        private readonly NodeLog log;
        private readonly Lazy<Node> node;
        private NodeMeter? meter;
        private SettingsFollower? follower;
        private CancellationToken shutdownTimeout;
        private volatile bool isClosing;

        internal NodeService(string name, IServiceProvider services)
        {
            this.name = name;
            this.services = services;
            options = NodeSection.OptionsOf(services, name);
            log = new NodeLog(services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance);
            node = new Lazy<Node>(Open);
            lifetime = services.GetService<IHostApplicationLifetime>();
            // Only this comes after each step of each service, whatever their order. The host does
            // not await it, so it has to block.
            lifetime?.ApplicationStopped.Register(() => CloseAsync().GetAwaiter().GetResult());
        }

        /// <summary>The node. Opened on first use, at the latest when the host starts.</summary>
        internal Node Node => node.Value;

        internal bool IsEnabled => options.Enabled;

        /// <summary>The service <see cref="INode"/> of a name, which may be a fake.</summary>
        internal static INode? Find(IServiceProvider services, string name) =>
            (name.Length == 0 ? services.GetService<INode>() : null)
                ?? services.GetKeyedService<INode>(name);

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            CancellationToken stopping = lifetime?.ApplicationStopping ?? default;
            if (stopping.IsCancellationRequested)
            {
                return;
            }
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

        public Task StopAsync(CancellationToken cancellationToken)
        {
            shutdownTimeout = cancellationToken;
            return lifetime == null ? CloseAsync() : Task.CompletedTask;
        }

        public void Dispose()
        {
            follower?.Dispose();
            if (node.IsValueCreated && !isClosing)
            {
                meter?.Freeze();
                Node.Dispose();
            }
            meter?.Dispose();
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

        private async Task JoinAsync(CancellationToken cancellationToken)
        {
            if (IsBuild || !IsEnabled || await IsReplacedAsync().ConfigureAwait(false))
            {
                log.NotOpened(name, IsBuild ? "the program was started by a build"
                    : IsEnabled ? "another service replaces it" : "Enabled is false");
                return;
            }
            Node opened = Node;
            if (options.SyncTimeout == TimeSpan.Zero)
            {
                return;
            }
            try
            {
                await opened.WaitSyncedAsync(options.SyncTimeout, cancellationToken)
                    .ConfigureAwait(false);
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
                return Find(scope.ServiceProvider, name) != null && !node.IsValueCreated;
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
            // Announces the departure also if no time is left.
            await LeaveAsync(Node).WaitAsync(shutdownTimeout)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            meter?.Freeze();
            if (!await Node.TryCloseAsync(shutdownTimeout).ConfigureAwait(false))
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
            NodeSettings settings = new NodeSettings(given) { Log = null };
            // The host handles the signals. The node would close under the requests.
            settings.LeaveOnTermination &= lifetime == null;
            settings.SetDefault("log_level", log.LowestEnabled());
            Node opened = new Node(settings);
            try
            {
                log.Attach(opened, name, given.Log);
                meter = new NodeMeter(opened, name, services.GetService<IMeterFactory>());
                follower = new SettingsFollower(services, name, opened, given, log);
            }
            catch
            {
                opened.Dispose();
                throw;
            }
            if (options.LeaveEarly)
            {
                lifetime?.ApplicationStopping.Register(() => _ = LeaveAsync(opened));
            }
            else if (options.Drain)
            {
                lifetime?.ApplicationStopping.Register(() =>
                {
                    follower.Hold(Drainer.Weight);
                    new Drainer(opened, log).Begin();
                });
            }
            return opened;
        }
    }
}
