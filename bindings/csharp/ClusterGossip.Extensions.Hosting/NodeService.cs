using System;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Opens a node with the host, and closes it with the host.</summary>
    internal sealed class NodeService : IHostedService, IDisposable
    {
        private static readonly Action<ILogger, ChangeKind, string, Exception?> HandlerFailed =
            LoggerMessage.Define<ChangeKind, string>(LogLevel.Error, new EventId(2),
                "A handler has failed, at {Kind} of {Key}");

        private static readonly Action<ILogger, string, Exception?> NotSynced =
            LoggerMessage.Define<string>(LogLevel.Warning, new EventId(3),
                "The host starts before the node knows the state of its cluster: {Reason}");

        private readonly string name;
        private readonly IOptionsMonitor<NodeSettings> settings;
        private readonly GossipHostOptions options;
        private readonly IHostApplicationLifetime? lifetime;
        private readonly ILoggerFactory loggers;
        private readonly ILogger logger;
        private readonly Lazy<Node> node;
        private NodeMeter? meter;

        public NodeService(string name, IOptionsMonitor<NodeSettings> settings,
            IOptions<GossipHostOptions> options, ILoggerFactory? loggers = null,
            IHostApplicationLifetime? lifetime = null)
        {
            this.name = name;
            this.settings = settings;
            this.options = options.Value;
            this.loggers = loggers ?? NullLoggerFactory.Instance;
            this.lifetime = lifetime;
            logger = this.loggers.CreateLogger("ClusterGossip");
            node = new Lazy<Node>(Open);
        }

        /// <summary>The node. Opened on first use, at the latest when the host starts.</summary>
        internal Node Node => node.Value;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            Node opened = Node;
            // Announce the departure first, while the other services still end their work.
            lifetime?.ApplicationStopping.Register(() => _ = LeaveAsync(opened));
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
                NotSynced(logger, error.Message, null);
            }
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            meter?.Dispose();
            return node.IsValueCreated
                ? Node.CloseAsync().WaitAsync(cancellationToken)
                : Task.CompletedTask;
        }

        public void Dispose()
        {
            meter?.Dispose();
            if (node.IsValueCreated)
            {
                Node.Dispose();
            }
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

        private Node Open()
        {
            NodeSettings given = settings.Get(name);
            Action<Change>? log = given.Log;
            given.Log = change =>
            {
                log?.Invoke(change);
                Write(change);
            };
            given.SetDefault("log_level", LowestEnabled());
            Node opened = new Node(given);
            opened.HandlerFailed += (_, failure) =>
                HandlerFailed(logger, failure.Change.Kind, failure.Change.Key, failure.Exception);
            meter = new NodeMeter(opened, name);
            return opened;
        }

        /// <summary>The most detailed level that the host's loggers want.</summary>
        private GossipLogLevel LowestEnabled() =>
            logger.IsEnabled(LogLevel.Trace) ? GossipLogLevel.Trace
                : logger.IsEnabled(LogLevel.Debug) ? GossipLogLevel.Debug
                : logger.IsEnabled(LogLevel.Information) ? GossipLogLevel.Info
                : GossipLogLevel.Warn;

        private void Write(Change change)
        {
            LogLevel level = change.Kind == ChangeKind.Warning ? LogLevel.Warning
                : change.Level switch
                {
                    GossipLogLevel.Error => LogLevel.Error,
                    GossipLogLevel.Warn => LogLevel.Warning,
                    GossipLogLevel.Info => LogLevel.Information,
                    GossipLogLevel.Debug => LogLevel.Debug,
                    _ => LogLevel.Trace,
                };
            string category = change.Target.Length == 0 ? string.Empty : "." + change.Target;
            loggers.CreateLogger("ClusterGossip" + category)
                .Log(level, new EventId(1), change.Text, null, (text, _) => text);
        }
    }
}
