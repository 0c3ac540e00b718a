using System;
using System.Collections.Generic;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>Shared values of a <see cref="Node"/>, for code whose tests use a fake.</summary>
    public interface ISharedValues
    {
        /// <inheritdoc cref="Node.Share{T}"/>
        ulong Share<T>(string key, T value, TimeSpan? ttl = null, bool ifChanged = false);

        /// <inheritdoc cref="Node.ShareDefault{T}"/>
        ulong? ShareDefault<T>(string key, T value);

        /// <inheritdoc cref="Node.Unshare"/>
        ulong Unshare(string key);

        /// <inheritdoc cref="Node.GetShared"/>
        Entry? GetShared(string key);

        /// <inheritdoc cref="Node.SharedValue{T}"/>
        T SharedValue<T>(string key, T defaultValue);

        /// <inheritdoc cref="Node.SharedEntries"/>
        IReadOnlyList<Entry> SharedEntries(string prefix = "");

        /// <inheritdoc cref="Node.SubscribeShared(string, Action{Change})"/>
        Subscription SubscribeShared(string prefix, Action<Change> handler);

        /// <inheritdoc cref="Node.SubscribeShared(string, Func{Change, Task})"/>
#if NET
        Subscription SubscribeShared(string prefix, Func<Change, Task> handler) =>
            SubscribeShared(prefix, Handlers.Blocking(handler));

        /// <inheritdoc cref="Node.SubscribeShared{T}(string, Func{Change, T}, bool)"/>
        // Not only an extension, to which the compiler would prefer the Action overload.
        sealed Subscription SubscribeShared<T>(string prefix, Func<Change, T> handler) =>
            GossipHandlerExtensions.SubscribeShared(this, prefix, handler);
#else
        Subscription SubscribeShared(string prefix, Func<Change, Task> handler);
#endif
    }
}
