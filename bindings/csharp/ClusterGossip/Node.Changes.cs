using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Handlers and enumerations of changes.</content>
    public sealed partial class Node : IChangeSource
    {
        /// <summary>The group of the handlers that get no thread of their own.</summary>
        internal readonly object OverflowGroup = new object();

        /// <summary>Number of subscriptions without a group. The dispatchers count them.</summary>
        internal int OwnThreads;

        // Also guards the list of events.
        private readonly HashSet<Subscription> subscriptions = new HashSet<Subscription>();
        private readonly List<EventSubscription> events = new List<EventSubscription>();

        /// <summary>
        /// Reports that an entry of any member was set, deleted or refused:
        /// <see cref="ChangeKind.Entries"/>.
        /// </summary>
        /// <remarks>
        /// For all events of this class, the sender is the node, and handlers run as described at
        /// <see cref="Subscribe(ChangeFilter, Action{Change})"/>. An <c>async</c> handler is
        /// awaited. Removing a handler does not wait for it.
        /// </remarks>
        public event EventHandler<Change>? Changed
        {
            add => AddHandler(value, ChangeKind.Entries);
            remove => RemoveHandler(value, ChangeKind.Entries);
        }

        /// <summary>
        /// Reports that a member has joined, departed or changed: <see cref="ChangeKind.Members"/>.
        /// </summary>
        public event EventHandler<Change>? MemberChanged
        {
            add => AddHandler(value, ChangeKind.Members);
            remove => RemoveHandler(value, ChangeKind.Members);
        }

        /// <summary>
        /// Reports changes of the node's own state, and that it is synced:
        /// <see cref="ChangeKind.Node"/>.
        /// </summary>
        public event EventHandler<Change>? StateChanged
        {
            add => AddHandler(value, ChangeKind.Node);
            remove => RemoveHandler(value, ChangeKind.Node);
        }

        /// <summary>
        /// Reports log lines and warnings. The first handler also gets the lines since the node was
        /// opened. The setting <c>log_level</c> selects the log lines.
        /// </summary>
        public event EventHandler<Change>? Logged
        {
            add => AddHandler(value, ChangeKind.Log | ChangeKind.Warning);
            remove => RemoveHandler(value, ChangeKind.Log | ChangeKind.Warning);
        }

        /// <summary>
        /// Reports an exception that a handler of this node has thrown. The subscription continues.
        /// Without a handler for this event, exceptions go to
        /// <see cref="Trace.TraceError(string)"/> and standard error.
        /// </summary>
        public event EventHandler<HandlerFailedEventArgs>? HandlerFailed;

        /// <summary>
        /// Calls a handler for each change of an entry, until the subscription or the node ends.
        /// </summary>
        /// <param name="handler">The handler. The rules of the other overload apply.</param>
        /// <returns>The subscription.</returns>
        public Subscription Subscribe(Action<Change> handler) =>
            Subscribe(new ChangeFilter(), handler);

        /// <summary>
        /// Calls a handler for each change that matches a filter, until the subscription or the
        /// node ends.
        /// </summary>
        /// <remarks>
        /// <para>
        /// The handler gets its changes in order, on its own background thread, so handlers of
        /// different subscriptions run at the same time. <see cref="ChangeFilter.HandlerGroup"/>
        /// names the exceptions. A handler may call any method, also to end its subscription or
        /// dispose of the node.
        /// </para>
        /// <para>
        /// If a handler throws, <see cref="HandlerFailed"/> reports the exception and the
        /// subscription continues. A slow handler loses no latest value: changes of one key
        /// become one change with a count.
        /// </para>
        /// </remarks>
        /// <param name="filter">
        /// The changes to report. Later changes of the filter have no effect.
        /// </param>
        /// <param name="handler">The handler.</param>
        /// <returns>The subscription.</returns>
        /// <exception cref="GossipException">The filter is not valid.</exception>
        public Subscription Subscribe(ChangeFilter filter, Action<Change> handler)
        {
            if (filter == null)
            {
                throw new ArgumentNullException(nameof(filter));
            }
            if (handler == null)
            {
                throw new ArgumentNullException(nameof(handler));
            }
            return Handlers.TaskOf(handler) is Func<Change, Task> awaited
                ? Subscribe(filter, awaited)
                : Dispatcher.Subscribe(this, filter, handler);
        }

        /// <summary>
        /// Calls an asynchronous handler for each change of an entry, one after another.
        /// </summary>
        /// <param name="handler">The handler. The rules of the other overload apply.</param>
        /// <returns>The subscription.</returns>
        public Subscription Subscribe(Func<Change, Task> handler) =>
            Subscribe(new ChangeFilter(), handler);

        /// <summary>
        /// Calls an asynchronous handler for each change that matches a filter, one after another.
        /// </summary>
        /// <param name="filter">
        /// The changes to report. Later changes of the filter have no effect.
        /// </param>
        /// <param name="handler">The handler. The rules of the other overload apply.</param>
        /// <returns>The subscription.</returns>
        /// <exception cref="GossipException">The filter is not valid.</exception>
        public Subscription Subscribe(ChangeFilter filter, Func<Change, Task> handler)
        {
            if (handler == null)
            {
                throw new ArgumentNullException(nameof(handler));
            }
            return Subscribe(filter, (change, _) => handler(change));
        }

        /// <summary>
        /// Calls an asynchronous handler for each change that matches a filter, one after another.
        /// </summary>
        /// <remarks>
        /// The next change waits for the end of the handler's task. The subscription needs no
        /// thread meanwhile. <see cref="HandlerFailed"/> reports a task that fails. Disposing of
        /// the node does not wait for the handler; disposing of the subscription does.
        /// </remarks>
        /// <param name="filter">
        /// The changes to report. Later changes of the filter have no effect.
        /// </param>
        /// <param name="handler">
        /// The handler. Its token is cancelled when the subscription or the node ends.
        /// </param>
        /// <returns>The subscription.</returns>
        /// <exception cref="GossipException">The filter is not valid.</exception>
        public Subscription Subscribe(ChangeFilter filter,
            Func<Change, CancellationToken, Task> handler)
        {
            if (filter == null)
            {
                throw new ArgumentNullException(nameof(filter));
            }
            if (handler == null)
            {
                throw new ArgumentNullException(nameof(handler));
            }
            return new AsyncSubscription(this, filter, handler);
        }

        /// <summary>Subscribes to changes from now on, to enumerate, take or await them.</summary>
        /// <param name="filter">
        /// The changes to report; null for all changes of entries. Later changes of the filter have
        /// no effect.
        /// </param>
        /// <param name="cancellationToken">
        /// Makes each later read fail with <see cref="OperationCanceledException"/>.
        /// </param>
        /// <returns>The changes. Dispose of them after use.</returns>
        /// <exception cref="GossipException">The filter is not valid.</exception>
        public Changes Changes(ChangeFilter? filter = null,
            CancellationToken cancellationToken = default) =>
            new Changes(this, filter ?? new ChangeFilter(), cancellationToken);

        /// <summary>Writes this node's log lines and warnings to a trace source.</summary>
        /// <remarks>
        /// The first subscription also gets the lines since the node was opened. The setting
        /// <c>log_level</c> selects the log lines; the switch of the source filters them again.
        /// </remarks>
        /// <param name="source">
        /// The trace source. The id of each trace event is the number of its
        /// <see cref="GossipLogLevel"/>.
        /// </param>
        /// <returns>The subscription. Dispose of it to stop.</returns>
        public Subscription LogTo(TraceSource source)
        {
            if (source == null)
            {
                throw new ArgumentNullException(nameof(source));
            }
            ChangeFilter filter =
                new ChangeFilter { Kinds = ChangeKind.Log | ChangeKind.Warning };
            return Subscribe(filter, change =>
            {
                GossipLogLevel level =
                    change.Kind == ChangeKind.Warning ? GossipLogLevel.Warn : change.Level;
                source.TraceEvent(EventType(level), (int)level, "{0}: {1}", change.Target,
                    change.Text);
            });
        }

        internal void ReportHandlerFailure(Exception error, Change change)
        {
            EventHandler<HandlerFailedEventArgs>? report = HandlerFailed;
            if (report == null)
            {
                Dispatcher.Report("a handler has failed", change, error);
                return;
            }
            void ReportBoth(Exception worse)
            {
                Dispatcher.Report("a HandlerFailed handler has failed", change, worse);
                Dispatcher.Report("a handler has failed", change, error);
            }
            try
            {
                Handlers.Raise(report, this, new HandlerFailedEventArgs(error, change), ReportBoth);
            }
            catch (Exception worse)
            {
                ReportBoth(worse);
            }
        }

        internal void Remember(Subscription subscription)
        {
            lock (subscriptions)
            {
                subscriptions.Add(subscription);
            }
        }

        internal void Forget(Subscription subscription)
        {
            lock (subscriptions)
            {
                subscriptions.Remove(subscription);
            }
        }

        private static TraceEventType EventType(GossipLogLevel level)
        {
            switch (level)
            {
                case GossipLogLevel.Error:
                    return TraceEventType.Error;
                case GossipLogLevel.Warn:
                    return TraceEventType.Warning;
                case GossipLogLevel.Info:
                    return TraceEventType.Information;
                default:
                    return TraceEventType.Verbose;
            }
        }

        private void AddHandler(EventHandler<Change>? handler, ChangeKind kinds)
        {
            if (handler == null)
            {
                return;
            }
            // Each part of a combined handler can be removed alone, as from events of .NET.
            Delegate[] parts = handler.GetInvocationList();
            for (int done = 0; done < parts.Length; done++)
            {
                try
                {
                    AddOne((EventHandler<Change>)parts[done], kinds);
                }
                catch
                {
                    while (--done >= 0)
                    {
                        RemoveHandler((EventHandler<Change>)parts[done], kinds);
                    }
                    throw;
                }
            }
        }

        private void AddOne(EventHandler<Change> handler, ChangeKind kinds)
        {
            // Add it before the first call, because the handler may remove itself in that call.
            EventSubscription added = new EventSubscription { Handler = handler, Kinds = kinds };
            lock (subscriptions)
            {
                events.Add(added);
            }
            Subscription subscription;
            try
            {
                subscription = SubscribeCall(
                    new ChangeFilter { Kinds = kinds }, change => handler(this, change), handler);
            }
            catch
            {
                lock (subscriptions)
                {
                    events.Remove(added);
                }
                throw;
            }
            bool removed;
            lock (subscriptions)
            {
                added.Subscription = subscription;
                removed = !events.Contains(added);
            }
            if (removed)
            {
                subscription.Unsubscribe(false);
            }
        }

        private void RemoveHandler(EventHandler<Change>? handler, ChangeKind kinds)
        {
            if (handler == null)
            {
                return;
            }
            EventSubscription[] removed;
            lock (subscriptions)
            {
                removed = FindLast(handler.GetInvocationList(), kinds);
                foreach (EventSubscription each in removed)
                {
                    events.Remove(each);
                }
            }
            foreach (EventSubscription each in removed)
            {
                // Null while it is being added; AddOne then ends it.
                each.Subscription?.Unsubscribe(false);
            }
        }

        /// <summary>
        /// Finds the last place where these handlers were added one after another. Empty if there
        /// is none.
        /// </summary>
        private EventSubscription[] FindLast(Delegate[] handlers, ChangeKind kinds)
        {
            EventSubscription[] all = events.Where(each => each.Kinds == kinds).ToArray();
            for (int first = all.Length - handlers.Length; first >= 0; first--)
            {
                EventSubscription[] found = all.Skip(first).Take(handlers.Length).ToArray();
                if (found.Select(each => each.Handler).SequenceEqual(handlers))
                {
                    return found;
                }
            }
            return Array.Empty<EventSubscription>();
        }

        /// <summary>Ends all subscriptions without waiting for a running handler.</summary>
        private void EndSubscriptions()
        {
            Subscription[] all;
            lock (subscriptions)
            {
                all = subscriptions.ToArray();
                events.Clear();
            }
            foreach (Subscription subscription in all)
            {
                subscription.End(false);
            }
        }

        /// <summary>
        /// Maps a handler added with <c>+=</c> to its subscription, so that <c>-=</c> finds it.
        /// </summary>
        private sealed class EventSubscription
        {
            internal EventHandler<Change> Handler = null!;
            internal ChangeKind Kinds;
            internal Subscription? Subscription;
        }
    }
}
