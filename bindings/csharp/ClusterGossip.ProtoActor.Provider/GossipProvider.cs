using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;
using Proto.Cluster;
using Proto.Diagnostics;

namespace ClusterGossip.ProtoActor.Provider
{
    /// <summary>
    /// Keeps the member list of a Proto.Actor cluster, without a server. Pass it to
    /// <c>ClusterConfig.Setup</c>. It serves one actor system, once. It stops the cluster if this
    /// member must not run on, for example on the smaller side of a partition.
    /// </summary>
    public sealed class GossipProvider : IClusterProvider
    {
        // Key of the entry with the address and the kinds of a member's actors. Go writes the same
        // JSON. Tags are too small for many kinds.
        private const string MemberKey = "protoactor:member";

        // Maximum time for the actors to stop. One may hang in a call across the partition. With
        // the default roster_timeout, the majority takes over the actors after this time anyway.
        private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

        private readonly NodeSettings settings;
        private readonly TaskCompletionSource completion =
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile bool stopped;
        private volatile bool stopsCluster;
        private volatile Exception? stopReason;

        /// <summary>Makes a provider that opens a node when the cluster starts.</summary>
        /// <param name="settings">
        /// Settings of the node; they are copied. <c>Bind</c> and <c>Seeds</c> are addresses of
        /// nodes, not those of Proto.Remote. The provider sets <c>Id</c>, <c>Observer</c> and
        /// <c>RosterKey</c>. <c>Cluster</c> and <c>Log</c> default to the cluster name and the log
        /// of Proto.Actor.
        /// </param>
        public GossipProvider(NodeSettings settings)
        {
            ArgumentNullException.ThrowIfNull(settings);
            this.settings = new NodeSettings(settings);
            this.settings.Log ??= Log;
        }

        /// <summary>
        /// The node, for its address, metrics and entries; null before the start. The provider
        /// closes it.
        /// </summary>
        public Node? Node { get; private set; }

        /// <summary>
        /// Why the admission failed, or why the provider stops the cluster: usually a
        /// <see cref="GossipException"/> with <see cref="GossipStatus.Excluded"/>. Null while the
        /// member runs, and if the program or Proto.Actor has ended the cluster.
        /// </summary>
        public Exception? StopReason => stopReason;

        /// <summary>
        /// Ends when a node that the provider has opened ends: after a failed admission, after a
        /// shutdown, or after the provider has stopped the cluster. It never fails; see
        /// <see cref="StopReason"/>.
        /// </summary>
        public Task Completion => completion.Task;

        /// <summary>
        /// Joins the cluster. Waits until the other members admit this one, so that a newcomer does
        /// not activate their actors.
        /// </summary>
        /// <param name="cluster">The cluster.</param>
        /// <returns>A task that ends when the member list is set.</returns>
        /// <exception cref="GossipException">
        /// The node cannot open, or is not admitted within the setting <c>roster_join_timeout</c>.
        /// </exception>
        public Task StartMemberAsync(Cluster cluster) => StartAsync(cluster, false);

        /// <summary>Follows the members as an observer, which no member lists.</summary>
        /// <param name="cluster">The cluster.</param>
        /// <returns>As for <see cref="StartMemberAsync"/>.</returns>
        /// <exception cref="GossipException">The node cannot open, or has no seeds.</exception>
        public Task StartClientAsync(Cluster cluster) => StartAsync(cluster, true);

        /// <summary>Closes the node.</summary>
        /// <param name="graceful">True to leave first. Otherwise the others see a crash.</param>
        /// <returns>A task that ends when the node is closed.</returns>
        public Task ShutdownAsync(bool graceful)
        {
            // Proto.Actor stops the actors after this call. If the provider stops the cluster, the
            // node leaves after that, so that no other member activates an actor that still runs.
            if (stopsCluster)
            {
                return Task.CompletedTask;
            }
            stopped = true;
            return Node == null ? Task.CompletedTask
                : graceful ? Node.CloseAsync()
                : Task.Run(Node.Kill);
        }

        /// <summary>Describes the node, for the diagnostics of Proto.Actor.</summary>
        /// <returns>Its address and members while it is open, and the reason of a stop.</returns>
        public Task<DiagnosticsEntry[]> GetDiagnostics()
        {
            var entries = new List<DiagnosticsEntry>();
            void Add(string name, object data) =>
                entries.Add(new DiagnosticsEntry(nameof(GossipProvider), name, data));
            try
            {
                if (Node != null && !stopped)
                {
                    Add("Address", Node.Address);
                    Add("Nodes", Node.Members()
                        .Select(each => $"{each.Id} at {each.Address}: {each.Status}").ToArray());
                }
            }
            catch (Exception error) when (error is GossipException
                || error is ObjectDisposedException)
            {
                Add("Error", error.Message);
            }
            if (stopReason != null)
            {
                Add("Stop reason", stopReason.Message);
            }
            return Task.FromResult(entries.ToArray());
        }

        private async Task StartAsync(Cluster cluster, bool isClient)
        {
            ArgumentNullException.ThrowIfNull(cluster);
            if (Node != null || stopped)
            {
                throw new InvalidOperationException("A provider can be started only once.");
            }
            settings.Id = cluster.System.Id;
            settings.Observer = isClient;
            settings.RosterKey = MemberKey;
            settings.SetDefault("cluster", cluster.Config.ClusterName);
            Node node = Node = new Node(settings);
            try
            {
                if (!isClient)
                {
                    node.SetJson(MemberKey, Announcement(cluster.MemberList.Self));
                }
                var list = new ActorMembers(cluster);
                await list.UpdateAsync(node).ConfigureAwait(false);
                _ = Task.Run(() => FollowAsync(node, cluster, list))
                    .ContinueWith(_ => completion.TrySetResult(), TaskScheduler.Default);
            }
            catch (Exception error)
            {
                stopReason = error;
                await ShutdownAsync(true).ConfigureAwait(false);
                completion.TrySetResult();
                throw;
            }
        }

        /// <summary>Updates the member list until the node or the actor system ends.</summary>
        private async Task FollowAsync(Node node, Cluster cluster, ActorMembers list)
        {
            try
            {
                while (!stopped)
                {
                    await list.UpdateAsync(node).ConfigureAwait(false);
                }
            }
            catch (Exception error)
            {
                if (!stopped && !cluster.MemberList.Stopping
                    && !cluster.System.Shutdown.IsCancellationRequested)
                {
                    await StopClusterAsync(cluster, error).ConfigureAwait(false);
                }
            }
            // An actor system can end without its cluster. The member would stay in all lists.
            if (!stopped)
            {
                await ShutdownAsync(true).ConfigureAwait(false);
            }
        }

        private async Task StopClusterAsync(Cluster cluster, Exception reason)
        {
            stopReason = reason;
            stopsCluster = true;
            Log(LogLevel.Critical, "Stopping the cluster: " + reason.Message, reason);
            try
            {
                await cluster.ShutdownAsync(reason: reason.Message).WaitAsync(StopTimeout)
                    .ConfigureAwait(false);
            }
            catch (Exception error)
            {
                Log(LogLevel.Error, "The cluster did not shut down cleanly", error);
                await cluster.System.ShutdownAsync(reason.Message).ConfigureAwait(false);
            }
            finally
            {
                stopsCluster = false;
            }
        }

        private static Dictionary<string, object> Announcement(Member self) =>
            new Dictionary<string, object>
            {
                ["host"] = self.Host,
                ["port"] = self.Port,
                ["kinds"] = self.Kinds.ToList(),
            };

        private static void Log(Change change)
        {
            LogLevel level = change.Level switch
            {
                GossipLogLevel.Error => LogLevel.Error,
                GossipLogLevel.Info => LogLevel.Information,
                GossipLogLevel.Debug => LogLevel.Debug,
                GossipLogLevel.Trace => LogLevel.Trace,
                _ => LogLevel.Warning,
            };
            Log(level, change.Text, null);
        }

        private static void Log(LogLevel level, string text, Exception? error) =>
            Proto.Log.CreateLogger("ClusterGossip").Log(level, default, text, error, (t, _) => t);
    }
}
