using System;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <content>
    /// Overloads that observe a handler's result, which an Action would discard. A plain ValueTask
    /// overload would make async lambdas and null ambiguous, so each of these is generic or has an
    /// additional optional parameter. The compiler prefers them to an Action overload, so they must
    /// call the handler as that overload does: on its thread, without waiting for the task.
    /// Only OnRequest has an overload for ValueTask&lt;T&gt;. Elsewhere it would take async lambdas
    /// that return a value away from the Task overload, and their calls would overlap.
    /// </content>
    public sealed partial class Node
    {
        /// <summary>
        /// Sends an empty reply when the handler's task ends. An exception fails the request.
        /// </summary>
        public Subscription OnRequest(string topic, Func<Change, Task?> handler) =>
            Serve(topic, Handlers.Replying(handler), false);

        /// <summary>
        /// Like <see cref="SubscribeShared(string, Action{Change})"/>, and reports a failed task.
        /// With <paramref name="sequential"/>, each call waits for the previous call's task.
        /// </summary>
        public Subscription SubscribeShared<T>(string prefix, Func<Change, T> handler,
            bool sequential = false)
            where T : Task? => Observe(SharedFilter(prefix), handler, sequential);
#if NET

        /// <summary>Calls a handler for shared values, and observes its <c>ValueTask</c>.</summary>
        public Subscription SubscribeShared<T>(string prefix, Func<Change, T> handler)
            where T : struct => Observe(SharedFilter(prefix), handler, false);

        /// <inheritdoc cref="OnRequest(string, Func{Change, Task})"/>
        public Subscription OnRequest(string topic, Func<Change, ValueTask> handler,
            bool noSelf = false) =>
            Serve(topic, Handlers.Replying(Handlers.AsTask(handler)), noSelf);

        /// <inheritdoc cref="OnRequest(string, Func{Change, object})"/>
        public Subscription OnRequest<T>(string topic, Func<Change, ValueTask<T>> handler,
            bool noSelf = false) => Serve(topic, Handlers.AsTask(handler), noSelf);

        /// <summary>
        /// Calls a handler for each message, and reports a failed <c>ValueTask</c>. With
        /// <paramref name="sequential"/>, each call waits for the previous call's task.
        /// </summary>
        public Subscription OnMessage<T>(string topic, Func<Change, T> handler, bool noSelf = false,
            bool sequential = false)
            where T : struct => Observe(Listener(topic, noSelf, false), handler, sequential);

        /// <summary>
        /// Calls a handler for each message, and reports a failed <c>ValueTask</c>. At level 2 of
        /// <c>defaults</c>, each call waits for the previous call's task.
        /// </summary>
        public Subscription OnMessage<T>(string topic, Func<Change, T> handler)
            where T : struct => OnMessage(topic, handler, false);

        /// <inheritdoc cref="OnMessage{T}(string, Func{Change, T})"/>
        public Subscription OnMessage<T>(string topic, Func<Change, T> handler, bool noSelf)
            where T : struct =>
            OnMessage(topic, handler, noSelf, Handlers.IsValueTask(typeof(T)) && HasJoinDefaults);

        /// <summary>
        /// Calls a handler for each change, and reports a failed <c>ValueTask</c>. With
        /// <paramref name="sequential"/>, each call waits for the previous call's task.
        /// </summary>
        public Subscription Subscribe<T>(Func<Change, T> handler, bool sequential = false)
            where T : struct => Observe(new ChangeFilter(), handler, sequential);

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T}, bool)"/>
        public Subscription Subscribe<T>(ChangeFilter filter, Func<Change, T> handler,
            bool sequential = false)
            where T : struct => Observe(filter, handler, sequential);
#endif

        private Subscription Observe<T>(
            ChangeFilter filter, Func<Change, T> handler, bool sequential) =>
            GossipHandlerExtensions.Subscribe(this, filter, handler, sequential);
    }
}
