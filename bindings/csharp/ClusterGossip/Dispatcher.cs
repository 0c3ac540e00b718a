using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Threading;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>
    /// A thread and a queue for the handler of one subscription, or for those of one group. While a
    /// handler blocks, its changes stay in that queue, where the library conflates them.
    /// </summary>
    /// <remarks>
    /// The thread ends with its last subscription, or with the exit hook. It belongs to the
    /// runtime: on a thread of the library, handlers would hang Mono at exit, and their exceptions
    /// would end the process.
    /// </remarks>
    internal sealed class Dispatcher : QueueThread
    {
        /// <summary>
        /// Number of times that a change is read, with pauses, before it is given up for lack of
        /// memory. A full heap often has room again within a second.
        /// </summary>
        private const int Attempts = 10;

        /// <summary>
        /// Maximum number of a node's subscriptions without a group that get their own thread.
        /// Further ones form one group, because a program may subscribe to thousands of keys.
        /// </summary>
        private const int OwnThreadsMax = 64;

        // Guards changes of ByGroup, tags, count and Node.OwnThreads.
        private static readonly object Lock = new object();
        private static readonly ConcurrentDictionary<object, Dispatcher> ByGroup =
            new ConcurrentDictionary<object, Dispatcher>();
        private static ulong tags;

        private readonly ConcurrentDictionary<ulong, HandlerSubscription> subscriptions =
            new ConcurrentDictionary<ulong, HandlerSubscription>(1, 1);
        private readonly object? group;
        private volatile int count;
        // Made for the first subscription.
        private ServingLoop? serving;
        private volatile HandlerSubscription? calling;

        private Dispatcher(object? group)
        {
            this.group = group;
            ByGroup[group ?? this] = this;
            Start("cluster-gossip-changes");
        }

        /// <summary>The dispatcher whose thread this is; null on other threads.</summary>
        [field: ThreadStatic]
        internal static Dispatcher? Current { get; private set; }

        /// <summary>Whether the current thread runs a handler of any node.</summary>
        internal static bool InHandler => Current != null;

        /// <summary>Waits for the running handlers of a node that starts no more.</summary>
        internal static void AwaitHandlers(Node node, Func<bool>? givesUp = null)
        {
            foreach (KeyValuePair<object, Dispatcher> each in ByGroup)
            {
                // A call that begins later finds that its subscription has ended.
                HandlerSubscription? subscription = each.Value.calling;
                if (subscription?.Node == node)
                {
                    subscription.AwaitHandler(givesUp);
                }
            }
        }

        internal static Subscription Subscribe(Node node, ChangeFilter filter,
            Action<Change> handler)
        {
            // Add it before the first change can arrive.
            HandlerSubscription subscription = Add(node, filter.HandlerGroup, handler);
            ulong id;
            try
            {
                node.Remember(subscription);
                subscription.Dispatcher.Serve();
                id = filter.Subscribe(node, subscription.Dispatcher.Queue.Id, subscription.Tag);
            }
            catch
            {
                subscription.End(false);
                throw;
            }
            subscription.Started(id);
            return subscription;
        }

        /// <inheritdoc cref="ServingLoop.Begin"/>
        internal bool Begin(Change change) => ServingLoop.Begin(Queue, change);

        private void Serve()
        {
            lock (Lock)
            {
                serving ??= new ServingLoop(Queue, OwnThread);
            }
        }

        internal void Forget(HandlerSubscription subscription)
        {
            lock (Lock)
            {
                if (subscriptions.TryRemove(subscription.Tag, out _) && --count == 0)
                {
                    subscription.Node.OwnThreads -= group == null ? 1 : 0;
                    Native.gossip_queue_wake(Queue.Id);
                }
            }
        }

        private static HandlerSubscription Add(Node node, object? group, Action<Change> handler)
        {
            lock (Lock)
            {
                group ??= node.OwnThreads < OwnThreadsMax ? null : node.OverflowGroup;
                if (group == null || !ByGroup.TryGetValue(group, out Dispatcher? dispatcher))
                {
                    dispatcher = new Dispatcher(group);
                }
                HandlerSubscription subscription =
                    new HandlerSubscription(dispatcher, node, ++tags, handler);
                dispatcher.subscriptions[subscription.Tag] = subscription;
                dispatcher.count++;
                node.OwnThreads += group == null ? 1 : 0;
                return subscription;
            }
        }

        protected override void Remove()
        {
            base.Remove();
            serving?.Dispose();
            ByGroup.TryRemove(group ?? this, out _);
        }

        /// <summary>
        /// Removes this dispatcher if it has no subscription. Only its thread does so, between
        /// calls, so that a group never has two running handlers.
        /// </summary>
        protected override bool GoesOn()
        {
            Current = this;
            if (count != 0)
            {
                return true;
            }
            lock (Lock)
            {
                if (count == 0)
                {
                    Remove();
                }
                return count != 0;
            }
        }

        /// <summary>
        /// Traces an error that has no other receiver. Catches all exceptions, because they would
        /// end the thread and so the process. Does not show the value, which may be large.
        /// </summary>
        internal static void Report(string text, Change? change, Exception error)
        {
            try
            {
                Write(text, change, error);
            }
            catch (Exception)
            {
                // No receiver is left for this exception.
            }
        }

        // .NET loads the assemblies of Trace and Console when it compiles this method. That fails
        // without a free file descriptor, so it must happen inside the caller's try block.
        [MethodImpl(MethodImplOptions.NoInlining)]
        private static void Write(string text, Change? change, Exception error)
        {
            if (change != null)
            {
                text += ", at " + change.Kind + " " + change.Member + " " + change.Key;
            }
            text = "Cluster Gossip: " + text + ": " + error;
            Trace.TraceError(text);
            // By default, traces go nowhere.
            Console.Error.WriteLine(text);
        }

        protected override void Deliver(Inbox inbox)
        {
            if (!subscriptions.TryGetValue(inbox.Tag, out HandlerSubscription? subscription))
            {
                inbox.Skip();
            }
            else if (inbox.Kind == ChangeKind.Closed)
            {
                inbox.Skip();
                subscription.Unsubscribe(false);
            }
            else
            {
                Change? change = Read(inbox, subscription);
                if (change != null)
                {
                    calling = subscription;
                    subscription.Call(change);
                    calling = null;
                }
            }
        }

        /// <summary>
        /// Reads the next change. Null if there is no memory for it; it is dropped then, and
        /// reported like the failure of its handler.
        /// </summary>
        private static Change? Read(Inbox inbox, HandlerSubscription subscription)
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    return inbox.Read(subscription.Node.Codecs);
                }
                catch (OutOfMemoryException error)
                {
                    if (attempt == Attempts || Ended)
                    {
                        Change lost = inbox.ReadWithoutValue();
                        inbox.Skip();
                        subscription.Node.ReportHandlerFailure(error, lost);
                        return null;
                    }
                }
                Thread.Sleep(PauseMs);
            }
        }
    }
}
