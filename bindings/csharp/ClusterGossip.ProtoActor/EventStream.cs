using System;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Proto.Cluster;
using Proto.Cluster.Gossip;
using Proto.Remote;

namespace Proto
{
    /// <summary>
    /// Delivers <see cref="GossipUpdate"/>, for entries of other members,
    /// <see cref="ClusterTopology"/> and <see cref="MemberBlocked"/>.
    /// </summary>
    /// <remarks>
    /// Handlers run one at a time. An asynchronous one only waits for its own last event, so use
    /// that form for work that takes long. A slow handler gets the latest value of an entry, not
    /// each. <see cref="Node.HandlerFailed"/> reports exceptions of handlers.
    /// </remarks>
    public sealed class EventStream
    {
        private readonly Node node;
        private readonly BlockList blockList;

        internal EventStream(Node node, BlockList blockList)
        {
            this.node = node;
            this.blockList = blockList;
        }

        /// <summary>Calls a handler for each event.</summary>
        /// <param name="action">The handler.</param>
        /// <returns>The subscription.</returns>
        public EventStreamSubscription<object> Subscribe(Action<object> action) =>
            Subscribe<object>(action);

        /// <summary>Calls an asynchronous handler for each event.</summary>
        /// <param name="action">The handler.</param>
        /// <returns>The subscription.</returns>
        public EventStreamSubscription<object> Subscribe(Func<object, Task> action) =>
            Subscribe<object>(action);

        /// <summary>Calls a handler for each event of a type.</summary>
        /// <typeparam name="TMsg">The type.</typeparam>
        /// <param name="action">The handler.</param>
        /// <returns>The subscription.</returns>
        public EventStreamSubscription<object> Subscribe<TMsg>(Action<TMsg> action) =>
            Subscribe(_ => true, action);

        /// <summary>Calls a handler for the events of a type that a function selects.</summary>
        /// <typeparam name="TMsg">The type.</typeparam>
        /// <param name="predicate">Returns true for an event that the handler gets.</param>
        /// <param name="action">The handler.</param>
        /// <returns>The subscription.</returns>
        public EventStreamSubscription<object> Subscribe<TMsg>(
            Func<TMsg, bool> predicate, Action<TMsg> action)
        {
            if (predicate == null)
            {
                throw new ArgumentNullException(nameof(predicate));
            }
            if (action == null)
            {
                throw new ArgumentNullException(nameof(action));
            }
            void Deliver(Change change)
            {
                if (EventOf(change) is TMsg wanted && predicate(wanted))
                {
                    action(wanted);
                }
            }

            // The node awaits an async void handler together with those that it calls.
            async void DeliverAndAwait(Change change)
            {
                await Task.CompletedTask.ConfigureAwait(false);
                Deliver(change);
            }

            if (action.Method.IsDefined(typeof(AsyncStateMachineAttribute), false))
            {
                return Begin<TMsg>(filter => node.Subscribe(filter, DeliverAndAwait));
            }
            return Begin<TMsg>(filter =>
            {
                // Proto.Actor calls the handlers of an event one after another.
                filter.HandlerGroup = this;
                return node.Subscribe(filter, Deliver);
            });
        }

        /// <summary>Calls an asynchronous handler for each event of a type.</summary>
        /// <typeparam name="TMsg">The type.</typeparam>
        /// <param name="action">
        /// The handler. The next event waits for the end of its task; other handlers do not.
        /// </param>
        /// <returns>The subscription.</returns>
        public EventStreamSubscription<object> Subscribe<TMsg>(Func<TMsg, Task> action)
        {
            if (action == null)
            {
                throw new ArgumentNullException(nameof(action));
            }
            // There may be several filters, each with its own queue.
            SemaphoreSlim turn = new SemaphoreSlim(1);
            async Task Deliver(Change change, CancellationToken ended)
            {
                if (EventOf(change) is TMsg wanted)
                {
                    // Ends with the subscription, because the handler may end it in its turn.
                    await turn.WaitAsync(ended).ConfigureAwait(false);
                    try
                    {
                        // A cancelled wait may still get the turn.
                        ended.ThrowIfCancellationRequested();
                        await action(wanted).ConfigureAwait(false);
                    }
                    finally
                    {
                        turn.Release();
                    }
                }
            }

            return Begin<TMsg>(filter => node.Subscribe(filter, Deliver));
        }

        /// <summary>Calls an asynchronous handler for the events that a function selects.</summary>
        /// <typeparam name="TMsg">The type.</typeparam>
        /// <param name="predicate">Returns true for an event that the handler gets.</param>
        /// <param name="action">The handler. The next event waits for the end of its task.</param>
        /// <returns>The subscription.</returns>
        public EventStreamSubscription<object> Subscribe<TMsg>(
            Func<TMsg, bool> predicate, Func<TMsg, Task> action)
        {
            _ = predicate ?? throw new ArgumentNullException(nameof(predicate));
            _ = action ?? throw new ArgumentNullException(nameof(action));
            return Subscribe<TMsg>(it => predicate(it) ? action(it) : Task.CompletedTask);
        }

        /// <summary>Ends a subscription.</summary>
        /// <param name="subscription">The subscription; null does nothing.</param>
        public void Unsubscribe(EventStreamSubscription<object>? subscription) =>
            subscription?.Unsubscribe();

        /// <summary>Subscribes to all changes that lead to events of a type.</summary>
        private static EventStreamSubscription<object> Begin<TMsg>(
            Func<ChangeFilter, Subscription> subscribe)
        {
            List<Subscription> subscriptions = new List<Subscription>();
            if (typeof(TMsg).IsAssignableFrom(typeof(GossipUpdate)))
            {
                // Reserved keys are reported only to subscriptions that name them.
                foreach (string? prefix in new[] { null, "cluster:" })
                {
                    subscriptions.Add(subscribe(new ChangeFilter
                    {
                        Kinds = ChangeKind.EntryChanged,
                        Prefix = prefix,
                        NoSelf = true,
                    }));
                }
            }
            if (typeof(TMsg).IsAssignableFrom(typeof(ClusterTopology)))
            {
                subscriptions.Add(subscribe(new ChangeFilter { Kinds = ChangeKind.Topology }));
            }
            if (typeof(TMsg).IsAssignableFrom(typeof(MemberBlocked)))
            {
                subscriptions.Add(subscribe(new ChangeFilter { Kinds = ChangeKind.MemberBanned }));
            }
            return new EventStreamSubscription<object>(subscriptions);
        }

        private object EventOf(Change change) => change.Kind switch
        {
            ChangeKind.Topology => ClusterTopology.Of(change.Topology!, node),
            ChangeKind.MemberBanned => blockList.EventOf(change.Member),
            _ => new GossipUpdate(change.Member, change.Key, Values.Any(change.Entry!),
                (long)change.Seq),
        };
    }

    /// <summary>A subscription to an <see cref="EventStream"/>.</summary>
    /// <typeparam name="T">The common type of all events: <c>object</c>.</typeparam>
    public sealed class EventStreamSubscription<T>
    {
        private readonly List<Subscription> subscriptions;

        internal EventStreamSubscription(List<Subscription> subscriptions)
        {
            this.subscriptions = subscriptions;
        }

        /// <summary>
        /// Ends the subscription. Waits until its handler does not run, except inside a handler.
        /// </summary>
        public void Unsubscribe()
        {
            foreach (Subscription subscription in subscriptions)
            {
                subscription.Dispose();
            }
        }
    }
}
