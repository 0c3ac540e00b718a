using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;
using Proto.Cluster;

namespace ClusterGossip.ProtoActor.Provider
{
    /// <summary>
    /// Keeps the member list of a Proto.Actor cluster, without a server. Pass it to
    /// <c>ClusterConfig.Setup</c>. It serves one actor system, once.
    /// </summary>
    public sealed class GossipProvider : IClusterProvider
    {
        // Key of the entry with the address and the kinds of a member's actors. Go writes the same
        // JSON. Tags are too small for many kinds.
        private const string MemberKey = "protoactor:member";

        // Maximum time that a start waits for the other members. The first member may have no peer.
        private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(10);

        private readonly NodeSettings settings;
        private Dictionary<string, Member> members = new Dictionary<string, Member>();
        private volatile bool stopped;

        /// <summary>Makes a provider that opens a node when the cluster starts.</summary>
        /// <param name="settings">
        /// Settings of the node; they are copied. <c>Bind</c> and <c>Seeds</c> are addresses of
        /// nodes, not those of Proto.Remote. The provider sets <c>Id</c> and <c>Observer</c>.
        /// <c>Cluster</c> and <c>Log</c> default to the cluster name and the log of Proto.Actor.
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
        /// Joins the cluster. Waits up to 10 s for the other members, so that a newcomer does not
        /// activate their actors.
        /// </summary>
        /// <param name="cluster">The cluster.</param>
        /// <returns>A task that ends when the member list is set.</returns>
        /// <exception cref="GossipException">The node cannot open or join.</exception>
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
            stopped = true;
            return Node == null ? Task.CompletedTask
                : graceful ? Node.CloseAsync()
                : Task.Run(Node.Kill);
        }

        private async Task StartAsync(Cluster cluster, bool isClient)
        {
            ArgumentNullException.ThrowIfNull(cluster);
            if (Node != null || stopped)
            {
                throw new InvalidOperationException("A provider starts only once.");
            }
            settings.Id = cluster.System.Id;
            settings.Observer = isClient;
            settings.SetDefault("cluster", cluster.Config.ClusterName);
            Node node = Node = new Node(settings);
            try
            {
                if (!isClient)
                {
                    node.SetJson(MemberKey, Announcement(cluster.MemberList.Self));
                }
                await WaitSyncedAsync(node).ConfigureAwait(false);
                Update(node, cluster);
                _ = Task.Run(() => FollowAsync(node, cluster));
            }
            catch
            {
                await ShutdownAsync(true).ConfigureAwait(false);
                throw;
            }
        }

        private static async Task WaitSyncedAsync(Node node)
        {
            try
            {
                await node.WaitSyncedAsync(SyncTimeout).ConfigureAwait(false);
            }
            catch (GossipTimeoutException error)
            {
                Log(LogLevel.Warning, "Starting before all members are known", error);
            }
        }

        /// <summary>Updates the member list until the node or the actor system ends.</summary>
        private async Task FollowAsync(Node node, Cluster cluster)
        {
            try
            {
                // Not ChangeKind.Topology, because it comes only after a second without changes.
                using Changes changes = node.Changes(new ChangeFilter
                {
                    Kinds = ChangeKind.Members | ChangeKind.EntryChanged,
                    Key = MemberKey,
                });
                while (!changes.Ended)
                {
                    Update(node, cluster);
                    await changes.TakeAsync(cluster.System.Shutdown).ConfigureAwait(false);
                }
            }
            catch (Exception error)
            {
                if (!stopped && !cluster.System.Shutdown.IsCancellationRequested)
                {
                    Log(LogLevel.Error, "Leaving: the member list cannot be updated", error);
                }
            }
            // An actor system can end without its cluster. The member would stay in all lists.
            if (!stopped)
            {
                await ShutdownAsync(true).ConfigureAwait(false);
            }
        }

        /// <summary>
        /// Passes the present members to Proto.Actor. A former member stays while its node is
        /// present, whatever happens to its entry, because Proto.Actor blocks a missing member.
        /// </summary>
        private void Update(Node node, Cluster cluster)
        {
            // Of two members with one address, Proto.Actor keeps the object that was made later.
            members = node.Topology().Members
                .Select(present => members.GetValueOrDefault(present.Id)
                    ?? Announced(node.Get(present.Id, MemberKey)))
                .OfType<Member>().ToDictionary(member => member.Id);
            // A node that leaves is missing from its own topology.
            if (!stopped)
            {
                cluster.MemberList.UpdateClusterTopology(members.Values);
            }
        }

        private static Dictionary<string, object> Announcement(Member self) =>
            new Dictionary<string, object>
            {
                ["host"] = self.Host,
                ["port"] = self.Port,
                ["kinds"] = self.Kinds.ToList(),
            };

        /// <summary>The member that an entry announces; null for nodes without actors.</summary>
        private static Member? Announced(Entry? entry) =>
            entry?.Value is Dictionary<string, object?> fields
                && fields.GetValueOrDefault("host") is string host
                && fields.GetValueOrDefault("port") is long port
                && fields.GetValueOrDefault("kinds") is List<object?> kinds
            ? new Member
            {
                Id = entry.Member,
                Host = host,
                Port = (int)port,
                Kinds = { kinds.OfType<string>() },
            }
            : null;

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
