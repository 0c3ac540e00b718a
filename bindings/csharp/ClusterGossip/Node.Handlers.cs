using System;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>
    /// Overloads that observe a handler's result, which an Action would discard. A plain ValueTask
    /// overload would make async lambdas and null ambiguous, so each of these is generic or has an
    /// additional optional parameter. The compiler prefers them to an Action overload, so they must
    /// call the handler as that overload does: on its thread, without waiting for the task.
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
            where T : Task?
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            Func<Change, Task> start = change => handler!(change) ?? Task.CompletedTask;
            return sequential
                ? Subscribe(SharedFilter(prefix), start)
                : ObserveTasks(SharedFilter(prefix), start);
        }
#if NET

        /// <summary>Calls a handler for shared values, and observes its <c>ValueTask</c>.</summary>
        public Subscription SubscribeShared<T>(string prefix, Func<Change, T> handler)
            where T : struct => ObserveResults(SharedFilter(prefix), handler);

        /// <inheritdoc cref="SubscribeShared{T}(string, Func{Change, T})"/>
        public Subscription SubscribeShared<T>(string prefix, Func<Change, ValueTask<T>> handler) =>
            ObserveTasks(SharedFilter(prefix), Handlers.AsTask(handler));

        /// <inheritdoc cref="OnRequest(string, Func{Change, Task})"/>
        public Subscription OnRequest(string topic, Func<Change, ValueTask> handler,
            bool noSelf = false) =>
            Serve(topic, Handlers.Replying(Handlers.AsTask(handler)), noSelf);

        /// <inheritdoc cref="OnRequest(string, Func{Change, object})"/>
        public Subscription OnRequest<T>(string topic, Func<Change, ValueTask<T>> handler,
            bool noSelf = false) => Serve(topic, Handlers.AsTask(handler), noSelf);

        /// <summary>Calls a handler for each message, and observes its <c>ValueTask</c>.</summary>
        public Subscription OnMessage<T>(string topic, Func<Change, T> handler, bool noSelf = false)
            where T : struct => ObserveResults(Listener(topic, noSelf, false), handler);

        /// <inheritdoc cref="OnMessage{T}(string, Func{Change, T}, bool)"/>
        public Subscription OnMessage<T>(string topic, Func<Change, ValueTask<T>> handler,
            bool noSelf = false) =>
            ObserveTasks(Listener(topic, noSelf, false), Handlers.AsTask(handler));

        /// <summary>Calls a handler for each change, and observes its <c>ValueTask</c>.</summary>
        public Subscription Subscribe<T>(Func<Change, T> handler)
            where T : struct => ObserveResults(new ChangeFilter(), handler);

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T})"/>
        public Subscription Subscribe<T>(Func<Change, ValueTask<T>> handler) =>
            ObserveTasks(new ChangeFilter(), Handlers.AsTask(handler));

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T})"/>
        public Subscription Subscribe<T>(ChangeFilter filter, Func<Change, T> handler)
            where T : struct => ObserveResults(filter, handler);

        /// <inheritdoc cref="Subscribe{T}(Func{Change, T})"/>
        public Subscription Subscribe<T>(ChangeFilter filter, Func<Change, ValueTask<T>> handler) =>
            ObserveTasks(filter, Handlers.AsTask(handler));

        private Subscription ObserveResults<T>(ChangeFilter filter, Func<Change, T> handler)
        {
            ArgumentNullException.ThrowIfNull(handler);
            return handler is Func<Change, ValueTask> awaited
                ? ObserveTasks(filter, Handlers.AsTask(awaited))
                : Subscribe(filter, new Action<Change>(change => handler(change)));
        }
#endif

        private Subscription ObserveTasks(ChangeFilter filter, Func<Change, Task> handler) =>
            Subscribe(filter,
                new Action<Change>(change => _ = ReportFailureAsync(handler(change), change)));

        private async Task ReportFailureAsync(Task task, Change change)
        {
            try
            {
                await task.ConfigureAwait(false);
            }
            catch (Exception error)
            {
                ReportHandlerFailure(error, change);
            }
        }
    }
}
