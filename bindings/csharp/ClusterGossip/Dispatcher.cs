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
    internal sealed class Dispatcher
    {
        /// <summary>
        /// Number of times that a change is read before it is given up for lack of memory, and the
        /// pause between them in milliseconds. A full heap often has room again within a second.
        /// </summary>
        private const int Attempts = 10, PauseMs = 100;

        /// <summary>
        /// Maximum number of a node's subscriptions without a group that get their own thread.
        /// Further ones form one group, because a program may subscribe to thousands of keys.
        /// </summary>
        private const int OwnThreadsMax = 64;

        /// <summary>Timeout of a take. Only Mono delays its exit for a native call.</summary>
#if NET
        private const int TakeMs = Timeout.Infinite;
#else
        private const int TakeMs = Constants.SliceMs;
#endif

        // Guards changes of ByGroup, tags, count and Node.OwnThreads.
        private static readonly object Lock = new object();
        private static readonly ConcurrentDictionary<object, Dispatcher> ByGroup =
            new ConcurrentDictionary<object, Dispatcher>();
        private static volatile bool ended;
        private static ulong tags;

        private readonly QueueHandle queue = QueueHandle.New();
        private readonly ConcurrentDictionary<ulong, HandlerSubscription> subscriptions =
            new ConcurrentDictionary<ulong, HandlerSubscription>(1, 1);
        private readonly object? group;
        private volatile Thread? thread;
        private volatile int count;
        private volatile HandlerSubscription? calling;

        private Dispatcher(object? group)
        {
            this.group = group;
        }

        /// <summary>The dispatcher whose thread this is; null on other threads.</summary>
        [field: ThreadStatic]
        internal static Dispatcher? Current { get; private set; }

        /// <summary>Whether the current thread runs a handler of any node.</summary>
        internal static bool InHandler => Current != null;

        /// <summary>
        /// Ends all threads at exit. Takes no lock, because a stopped thread could hold it.
        /// </summary>
        internal static void End()
        {
            ended = true;
            foreach (KeyValuePair<object, Dispatcher> each in ByGroup)
            {
                Native.gossip_queue_wake(each.Value.queue.Id);
            }
            Stopwatch time = Stopwatch.StartNew();
            foreach (KeyValuePair<object, Dispatcher> each in ByGroup)
            {
                if (each.Value != Current)
                {
                    // Mono may abort the process if it has to stop a thread that is returning from
                    // a native call.
                    each.Value.thread?.Join(
                        (int)Math.Max(0, Constants.ExitMs - time.ElapsedMilliseconds));
                }
            }
        }

        /// <summary>Waits for the running handlers of a closed node.</summary>
        internal static void AwaitHandlers(Node node)
        {
            foreach (KeyValuePair<object, Dispatcher> each in ByGroup)
            {
                // A call that begins later finds that its subscription has ended.
                HandlerSubscription? subscription = each.Value.calling;
                if (subscription?.Node == node)
                {
                    subscription.AwaitHandler();
                }
            }
        }

        internal static Subscription Subscribe(Node node, ulong nodeId, ChangeFilter filter,
            Action<Change> handler)
        {
            // Add it before the first change can arrive.
            HandlerSubscription subscription = Add(node, filter.HandlerGroup, handler);
            ulong id;
            try
            {
                node.Remember(subscription);
                id = filter.Subscribe(nodeId, subscription.Dispatcher.queue.Id, subscription.Tag);
            }
            catch
            {
                subscription.End(false);
                throw;
            }
            subscription.Started(id);
            return subscription;
        }

        internal void Forget(HandlerSubscription subscription)
        {
            lock (Lock)
            {
                if (subscriptions.TryRemove(subscription.Tag, out _) && --count == 0)
                {
                    subscription.Node.OwnThreads -= group == null ? 1 : 0;
                    Native.gossip_queue_wake(queue.Id);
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
                    dispatcher.Start();
                }
                HandlerSubscription subscription =
                    new HandlerSubscription(dispatcher, node, ++tags, handler);
                dispatcher.subscriptions[subscription.Tag] = subscription;
                dispatcher.count++;
                node.OwnThreads += group == null ? 1 : 0;
                return subscription;
            }
        }

        private void Start()
        {
            try
            {
                // Made here, because a lack of memory in the thread would end the process.
                Inbox inbox = new Inbox();
                ByGroup[group ?? this] = this;
                // Exit handlers of the program may still subscribe, but get no calls.
                thread = ended ? null : Threads.Start(() => Run(inbox), "cluster-gossip-changes");
            }
            catch
            {
                Remove();
                throw;
            }
        }

        private void Remove()
        {
            queue.Dispose();
            ByGroup.TryRemove(group ?? this, out _);
        }

        /// <summary>
        /// Removes this dispatcher if it has no subscription. Only its thread does so, between
        /// calls, so that a group never has two running handlers.
        /// </summary>
        private bool RemoveIfUnused()
        {
            lock (Lock)
            {
                if (count == 0)
                {
                    Remove();
                }
                return count == 0;
            }
        }

        private void Run(Inbox inbox)
        {
            while (!ended)
            {
                try
                {
                    Current = this;
                    if (count == 0 && RemoveIfUnused())
                    {
                        break;
                    }
                    if (!inbox.IsEmpty || inbox.Take(queue, TakeMs))
                    {
                        Deliver(inbox);
                    }
                }
                catch (ObjectDisposedException)
                {
                    // The queue was freed.
                    break;
                }
                catch (Exception error) when (!(error is ThreadAbortException))
                {
                    // Go on, so that the handlers get later changes.
                    Report("a change could not be handed over", null, error);
                    Thread.Sleep(PauseMs);
                }
            }
            inbox.Dispose();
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

        /// <summary>Hands over the next change.</summary>
        private void Deliver(Inbox inbox)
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
                    if (attempt == Attempts || ended)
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
