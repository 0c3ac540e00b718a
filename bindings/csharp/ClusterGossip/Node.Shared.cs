using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Values that belong to the cluster. Calls fail until the node is synced.</content>
    public sealed partial class Node : ISharedValues
    {
        /// <summary>
        /// Writes a value that stays when this node is gone. Any member may replace it, and the
        /// last writer wins. The key has 1 to 246 bytes; all else is as in
        /// <see cref="SetValue{T}"/>.
        /// </summary>
        /// <returns>A sequence number for <see cref="WaitHeld"/>.</returns>
        public ulong Share<T>(string key, T value, TimeSpan? ttl = null, bool ifChanged = false) =>
            WriteShared(key, value, ttl, ifChanged ? Constants.SetIfChanged : 0);

        /// <summary>
        /// Writes a default: a shared value that loses to every real write or deletion of the key,
        /// earlier or later. Does nothing if the key has a value or was deleted. A node that is not
        /// synced yet accepts the default, and writes it when it is.
        /// </summary>
        /// <returns>
        /// A sequence number for <see cref="WaitHeld"/> if the call has published the value.
        /// </returns>
        public ulong? ShareDefault<T>(string key, T value)
        {
            ulong seq = WriteShared(key, value, null, Constants.ShareDefault);
            return seq == 0 ? (ulong?)null : seq;
        }

        /// <summary>
        /// Waits until the shared values that this node holds now are in its <c>shared_file</c>.
        /// Without this call, the node saves shortly after each change, and when it leaves or
        /// closes. The arguments are as in <see cref="WaitSynced"/>.
        /// </summary>
        /// <exception cref="GossipException">
        /// <see cref="GossipStatus.NoResources"/>: the save has failed, as on a full disk.
        /// <see cref="GossipStatus.BadSetting"/>: the node has no file.
        /// </exception>
        public void WaitSaved(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitSaved, 0, timeout, cancellationToken);

        /// <summary>Like <see cref="WaitSaved"/>, without blocking a thread.</summary>
        public Task WaitSavedAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitSaved, 0, timeout, cancellationToken);

        private ulong WriteShared<T>(string key, T value, TimeSpan? ttl, uint flags)
        {
            NotNull(value);
            NewValue made = NewValue.Of(
                Codecs.IsRegistered(typeof(T)) ? Codecs.ToMessage(value) : (object)value!, Codecs);
            return made.TypeUrl == null
                ? Calls.gossip_share_plain(this, key, (int)made.Kind, made.Content, ttl, flags)
                : Calls.gossip_share(this, key, made.TypeUrl, made.Content, ttl, flags);
        }

#if NET
        /// <inheritdoc cref="Share{T}"/>
        public ulong Share(string key, ReadOnlySpan<byte> value, TimeSpan? ttl = null,
            bool ifChanged = false) => Share(key, value.ToArray(), ttl, ifChanged);

        /// <inheritdoc cref="Share{T}"/>
        public ulong Share(string key, ReadOnlyMemory<byte> value, TimeSpan? ttl = null,
            bool ifChanged = false) => Share(key, value.ToArray(), ttl, ifChanged);
#endif

        /// <summary>Deletes a shared value, whoever has written it.</summary>
        /// <returns>A sequence number for <see cref="WaitHeld"/>.</returns>
        /// <exception cref="GossipNotFoundException">There is no such value.</exception>
        public ulong Unshare(string key) => Calls.gossip_unshare(this, key);

        /// <summary>Reads a shared value, or null. The entry's member is its writer.</summary>
        public Entry? GetShared(string key) =>
            Read(null, key, Constants.GetShared).SingleOrDefault();

        /// <summary>
        /// Reads a shared value as in <see cref="Entry.As{T}"/>. Returns the default if there is no
        /// value, if the value does not fit the type, or if the node is not synced yet. Text
        /// that spells a boolean or a number fits those types.
        /// </summary>
        /// <exception cref="NotSupportedException">The type is not registered.</exception>
        /// <exception cref="GossipKeyException">The key is not valid.</exception>
        public T SharedValue<T>(string key, T defaultValue)
        {
            Codecs.CheckCanRead(typeof(T));
            int status = TryCalls.gossip_get(this, null, key, Constants.GetShared, out var found);
            Errors.Check(status == (int)GossipStatus.NotReady ? 0 : status);
            if (found?.Count != 1)
            {
                return defaultValue;
            }
            if (found[0].TryAs(out T value))
            {
                return value;
            }
            const uint Parsed = Constants.GetShared | Constants.GetParsed;
            if (found[0].Value is string
                && TryCalls.gossip_get(this, null, key, Parsed, out var parsed) == 0
                && parsed.Count == 1 && parsed[0].TryAs(out T spelled))
            {
                return spelled;
            }
            _ = TryCalls.gossip_shared_reject(this, key, found[0].Seq, typeof(T).Name);
            return defaultValue;
        }

        /// <summary>Reads the shared values whose keys begin with a prefix, in order.</summary>
        public IReadOnlyList<Entry> SharedEntries(string prefix = "") =>
            Read(null, prefix, Constants.GetShared | Constants.GetPrefix);

        /// <summary>
        /// Calls a handler for each shared value under a prefix, and then whenever such a value is
        /// added, changed or removed. <see cref="Change.View"/> says which.
        /// </summary>
        public Subscription SubscribeShared(string prefix, Action<Change> handler) =>
            Subscribe(SharedFilter(prefix), handler);

        /// <summary>Like <see cref="ViewPrefix"/>, for shared values, by their keys.</summary>
        public GossipView<string, Entry> ViewShared(string prefix = "",
            Func<Change, Task>? added = null, Func<Change, Task>? changed = null,
            Func<Change, Task>? removed = null) =>
            SharedView<Entry>(prefix, AsEntry, ViewHandler(added, changed, removed));

        /// <summary>Like <see cref="ViewPrefix{T}"/>, for shared values, by their keys.</summary>
        public GossipView<string, T> ViewShared<T>(string prefix = "",
            Func<Change, Task>? added = null, Func<Change, Task>? changed = null,
            Func<Change, Task>? removed = null)
        {
            Codecs.CheckCanRead(typeof(T));
            return SharedView<T>(prefix, AsValue, ViewHandler(added, changed, removed));
        }

        private static ChangeFilter SharedFilter(string prefix) =>
            new ChangeFilter { Prefix = prefix, Shared = true, View = true };

        private GossipView<string, T> SharedView<T>(string prefix,
            GossipView<string, T>.Converter convert, Func<Change, Task>? handler)
        {
            _ = prefix ?? throw new ArgumentNullException(nameof(prefix));
            ChangeFilter filter = new ChangeFilter { Prefix = prefix, Shared = true };
            // Checks the prefix. A read would fail until the node is synced.
            Changes(filter).Dispose();
            filter.View = true;
            return new GossipView<string, T>(() => SharedEntries(prefix),
                key => key?.StartsWith(prefix, StringComparison.Ordinal) == false
                    ? null
                    : GetShared(key!),
                entry => entry.Key, convert, filter)
            {
                Subscription = handler == null ? null : Subscribe(filter, handler),
            };
        }
    }
}
