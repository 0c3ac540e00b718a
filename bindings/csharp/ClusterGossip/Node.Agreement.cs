using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Consensus, topology and proof of delivery.</content>
    public sealed partial class Node
    {
        private readonly object validityLock = new object();

        /// <summary>The last token of <see cref="ValidityOf"/>, and its version.</summary>
        private CancellationToken validity;
        private ulong? validVersion;

        /// <summary>
        /// Watches whether all members agree on a value, or on a part of it.
        /// </summary>
        /// <param name="on">What they must agree on. Later changes of it have no effect.</param>
        /// <returns>The watch. Dispose of it after use.</returns>
        /// <exception cref="GossipException">A key, field or tag is not valid.</exception>
        public Consensus Consensus(Agreement on)
        {
            if (on == null)
            {
                throw new ArgumentNullException(nameof(on));
            }
            Watch watch = Watch.Consensus(this, on);
            try
            {
                return new Consensus(this, watch, on.Part);
            }
            catch
            {
                watch.Dispose();
                throw;
            }
        }

        /// <summary>Watches whether all members agree on the value under a key.</summary>
        /// <param name="key">The key.</param>
        /// <param name="field">As in <see cref="Agreement(string, string)"/>.</param>
        /// <returns>The watch. Dispose of it after use.</returns>
        public Consensus Consensus(string key, string? field = null)
        {
            return Consensus(new Agreement(key, field));
        }

        /// <summary>
        /// Watches whether all members see the same members as this node. Waiting fails with
        /// <see cref="GossipStatus.Limit"/> in clusters with more members than the setting
        /// <c>topology_members</c>.
        /// </summary>
        /// <param name="minMembers">As <see cref="Agreement.MinMembers"/>.</param>
        /// <param name="tag">As <see cref="Agreement.Tag"/>.</param>
        /// <returns>The watch. Dispose of it after use.</returns>
        public Consensus TopologyConsensus(int minMembers = 0, string? tag = null)
        {
            return Consensus(new Agreement { MinMembers = minMembers, Tag = tag });
        }

        /// <summary>
        /// Reads the present members as one set. Never older than a change of kind
        /// <see cref="ChangeKind.Topology"/> that you have received.
        /// </summary>
        /// <returns>The topology.</returns>
        public Topology Topology() => Calls.gossip_topology_get(this);

        /// <summary>Waits until the present members differ from those of a topology.</summary>
        /// <param name="topology">The topology.</param>
        /// <param name="timeout">As for <see cref="WaitForMembers"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <exception cref="GossipException">As for <see cref="WaitForMembers"/>.</exception>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public void WaitTopology(Topology topology, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitTopology, Version(topology), timeout, cancellationToken);

        /// <summary>Like <see cref="WaitTopology"/>, without blocking a thread.</summary>
        /// <param name="topology">The topology.</param>
        /// <param name="timeout">As for <see cref="WaitForMembers"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>
        /// A task that ends when the members differ, and fails like <see cref="WaitTopology"/>.
        /// </returns>
        public Task WaitTopologyAsync(Topology topology, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitTopology, Version(topology), timeout, cancellationToken);

        /// <summary>
        /// Returns a token for work that is only right for the members of a topology. It is
        /// cancelled when they have changed, or when the node ends.
        /// </summary>
        /// <param name="topology">The topology.</param>
        /// <returns>The token.</returns>
        public CancellationToken ValidityOf(Topology topology)
        {
            ulong version = Version(topology);
            lock (validityLock)
            {
                // One for all callers, because each waits for changes until the members change.
                if (validVersion != version)
                {
                    validity = EndsWith(topology);
                    validVersion = version;
                }
                return validity;
            }
        }

        private CancellationToken EndsWith(Topology topology)
        {
            CancellationTokenSource source = new CancellationTokenSource();
            WaitTopologyAsync(topology).ContinueWith(
                ended =>
                {
                    // Reading the exception marks it as observed.
                    GC.KeepAlive(ended.Exception);
                    source.Cancel();
                },
                TaskScheduler.Default);
            return source.Token;
        }

        private static ulong Version(Topology topology)
        {
            if (topology == null)
            {
                throw new ArgumentNullException(nameof(topology));
            }
            return topology.Version;
        }

        /// <summary>
        /// Waits until members are proven to hold an entry of this node, or a newer version of it.
        /// </summary>
        /// <param name="seq">
        /// What <c>Set</c>, <c>Append</c>, <see cref="DeleteSeq"/> or
        /// <see cref="DeleteJournalSeq"/> has returned.
        /// </param>
        /// <param name="holders">The members; null for all.</param>
        /// <param name="timeout">
        /// Maximum wait. Null and <see cref="Timeout.InfiniteTimeSpan"/> wait for ever, zero does
        /// not wait.
        /// </param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <exception cref="GossipTimeoutException">
        /// The timeout passed first. The message names members that are not proven to hold it.
        /// </exception>
        /// <exception cref="GossipException">
        /// A member of <see cref="Holders.Members"/> is unknown, banned or has left:
        /// <see cref="GossipStatus.NotFound"/>. Too many members refuse the entry:
        /// <see cref="GossipStatus.Limit"/>. Or the node has left, is banned or has failed.
        /// </exception>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public void WaitHeld(ulong seq, Holders? holders = null, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            using (Watch watch = Watch.Held(this, seq, holders ?? Holders.All))
            {
                watch.Wait(0, timeout, cancellationToken);
            }
        }

        /// <summary>Like <see cref="WaitHeld"/>, without blocking a thread.</summary>
        /// <param name="seq">The sequence number that <c>Set</c> has returned.</param>
        /// <param name="holders">The members; null for all.</param>
        /// <param name="timeout">As for <see cref="WaitHeld"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>A task that ends when the members hold the entry.</returns>
        public async Task WaitHeldAsync(ulong seq, Holders? holders = null,
            TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            using (Watch watch = Watch.Held(this, seq, holders ?? Holders.All))
            {
                await watch.WaitAsync(0, timeout, cancellationToken).ConfigureAwait(false);
            }
        }

        /// <summary>
        /// Sets an entry and waits until members hold it. The entry is set also if the wait fails.
        /// </summary>
        /// <param name="key">The key.</param>
        /// <param name="value">A value as for <see cref="Append"/>.</param>
        /// <param name="holders">The members; null for all.</param>
        /// <param name="timeout">As for <see cref="WaitHeld"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>The sequence number.</returns>
        public ulong SetAndWait(string key, object value, Holders? holders = null,
            TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            ulong seq = SetAny(key, value);
            WaitHeld(seq, holders, timeout, cancellationToken);
            return seq;
        }

        /// <summary>Like <see cref="SetAndWait"/>, without blocking a thread.</summary>
        /// <param name="key">The key.</param>
        /// <param name="value">A value as for <see cref="Append"/>.</param>
        /// <param name="holders">The members; null for all.</param>
        /// <param name="timeout">As for <see cref="WaitHeld"/>.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>The sequence number, when the members hold the entry.</returns>
        public async Task<ulong> SetAndWaitAsync(string key, object value, Holders? holders = null,
            TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            ulong seq = SetAny(key, value);
            await WaitHeldAsync(seq, holders, timeout, cancellationToken).ConfigureAwait(false);
            return seq;
        }
    }
}
