using System;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>
    /// Subscriptions whose handler returns a <c>Task</c> or, on net8.0, a <c>ValueTask</c>. A fake
    /// needs no methods for them.
    /// </summary>
    /// <remarks>
    /// The argument <c>sequential</c> is required. Without it, the compiler chooses the interface's
    /// <c>Action</c> overload, which discards the task.
    /// </remarks>
    public static class GossipHandlerExtensions
    {
        /// <summary>
        /// Calls a handler for each change, and reports a failed task. With
        /// <paramref name="sequential"/>, each call waits for the previous call's task.
        /// </summary>
        public static Subscription Subscribe<T>(this IChangeSource source, ChangeFilter filter,
            Func<Change, T> handler, bool sequential)
        {
            Func<Change, Task> start = Handlers.FromResult(handler);
            return sequential
                ? source.Subscribe(filter, start)
                : source.Subscribe(filter, Handlers.Observing(source as Node, start));
        }

        /// <summary>
        /// Like <see cref="ISharedValues.SubscribeShared"/>, and reports a failed task. With
        /// <paramref name="sequential"/>, each call waits for the previous call's task.
        /// </summary>
        public static Subscription SubscribeShared<T>(this ISharedValues values, string prefix,
            Func<Change, T> handler, bool sequential)
        {
            Func<Change, Task> start = Handlers.FromResult(handler);
            if (values is Node node)
            {
                return node.SubscribeShared(prefix, start, sequential);
            }
            // A fake or wrapper accepts only an Action, so its thread has to wait.
            return sequential
                ? values.SubscribeShared(
                    prefix, change => Task.Run(() => start(change)).GetAwaiter().GetResult())
                : values.SubscribeShared(prefix, Handlers.Observing(null, start));
        }
    }
}
