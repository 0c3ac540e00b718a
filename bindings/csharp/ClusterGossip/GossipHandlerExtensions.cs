using System;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>
    /// Subscriptions whose handler returns a <c>Task</c> or a <c>ValueTask</c>. A fake needs no
    /// methods for them.
    /// </summary>
    public static class GossipHandlerExtensions
    {
        /// <inheritdoc cref="Node.Subscribe{T}(ChangeFilter, Func{Change, T}, bool)"/>
        public static Subscription Subscribe<T>(this IChangeSource source, ChangeFilter filter,
            Func<Change, T> handler, bool sequential = true)
        {
            Func<Change, Task>? start = Handlers.FromResult(handler);
            return start != null && sequential
                ? source.Subscribe(filter, start)
                : source.Subscribe(filter, WithoutWaiting(source, handler, start));
        }

        /// <inheritdoc cref="Node.SubscribeShared{T}(string, Func{Change, T}, bool)"/>
        public static Subscription SubscribeShared<T>(this ISharedValues values, string prefix,
            Func<Change, T> handler, bool sequential = true)
        {
            Func<Change, Task>? start = Handlers.FromResult(handler);
            return values.SubscribeShared(prefix, start != null && sequential
                ? Handlers.Blocking(start)
                : WithoutWaiting(values, handler, start));
        }

        /// <summary>A lambda such as <c>_ => count++</c> has a result, but no task.</summary>
        private static Action<Change> WithoutWaiting<T>(
            object source, Func<Change, T> handler, Func<Change, Task>? start) =>
            start == null ? change => handler(change) : Handlers.Observing(source as Node, start);
    }
}
