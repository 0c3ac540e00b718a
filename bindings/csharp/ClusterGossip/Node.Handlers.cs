using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <content>
    /// Overloads that await a handler's result, which an Action would discard. A plain ValueTask
    /// overload would make async lambdas and null ambiguous, so each of these is generic or has an
    /// additional optional parameter.
    /// </content>
    public sealed partial class Node
    {
        /// <summary>
        /// Sends an empty reply when the handler's task ends. An exception fails the request.
        /// </summary>
        public Subscription OnRequest(string topic, Func<Change, Task?> handler) =>
            Serve(topic, Handlers.Replying(handler), false);

        /// <summary>
        /// Like <see cref="SubscribeShared(string, Action{Change})"/>, and awaits each call. The
        /// token ends the subscription.
        /// </summary>
        public Subscription SubscribeShared(string prefix, Func<Change, Task> handler,
            CancellationToken cancellationToken = default)
        {
            Subscription subscription = Subscribe(SharedFilter(prefix), handler);
            cancellationToken.Register(() => subscription.Unsubscribe(false));
            return subscription;
        }
#if NET

        /// <summary>Calls a handler for shared values, and awaits its <c>ValueTask</c>.</summary>
        public Subscription SubscribeShared<T>(string prefix, Func<Change, T> handler)
            where T : struct => SubscribeAwaiting(SharedFilter(prefix), handler);

        /// <inheritdoc cref="SubscribeShared{T}(string, Func{Change, T})"/>
        public Subscription SubscribeShared<T>(string prefix, Func<Change, ValueTask<T>> handler) =>
            Subscribe(SharedFilter(prefix), Handlers.AsTask(handler));

        /// <inheritdoc cref="OnRequest(string, Func{Change, Task})"/>
        public Subscription OnRequest(string topic, Func<Change, ValueTask> handler,
            bool noSelf = false) =>
            Serve(topic, Handlers.Replying(Handlers.AsTask(handler)), noSelf);

        /// <inheritdoc cref="OnRequest(string, Func{Change, object})"/>
        public Subscription OnRequest<T>(string topic, Func<Change, ValueTask<T>> handler,
            bool noSelf = false) => Serve(topic, Handlers.AsTask(handler), noSelf);

        /// <summary>Calls a handler for each message, and awaits its <c>ValueTask</c>.</summary>
        public Subscription OnMessage<T>(string topic, Func<Change, T> handler, bool noSelf = false)
            where T : struct => SubscribeAwaiting(Listener(topic, noSelf, false), handler);

        /// <inheritdoc cref="OnMessage{T}(string, Func{Change, T}, bool)"/>
        public Subscription OnMessage<T>(string topic, Func<Change, ValueTask<T>> handler,
            bool noSelf = false) => OnMessage(topic, Handlers.AsTask(handler), noSelf);

        /// <summary>Calls a handler for each change, and awaits its <c>ValueTask</c>.</summary>
        public Subscription Subscribe<T>(Func<Change, T> handler)
            where T : struct => SubscribeAwaiting(new ChangeFilter(), handler);

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T})"/>
        public Subscription Subscribe<T>(Func<Change, ValueTask<T>> handler) =>
            Subscribe(Handlers.AsTask(handler));

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T})"/>
        public Subscription Subscribe<T>(ChangeFilter filter, Func<Change, T> handler)
            where T : struct => SubscribeAwaiting(filter, handler);

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T})"/>
        public Subscription Subscribe<T>(ChangeFilter filter, Func<Change, ValueTask<T>> handler) =>
            Subscribe(filter, Handlers.AsTask(handler));

        private Subscription SubscribeAwaiting<T>(ChangeFilter filter, Func<Change, T> handler)
        {
            ArgumentNullException.ThrowIfNull(handler);
            return handler is Func<Change, ValueTask> awaited
                ? Subscribe(filter, Handlers.AsTask(awaited))
                : Subscribe(filter, new Action<Change>(change => handler(change)));
        }
#endif
    }
}
