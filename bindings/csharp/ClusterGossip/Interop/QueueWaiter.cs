using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// One of a few threads that take turns to wait for any number of queues. These notify a shared
    /// queue, with their id as the tag, and that notifies the thread whose turn it is.
    /// </summary>
    /// <remarks>
    /// The thread continues the waiting task itself, because the thread pool would add a wake-up,
    /// and its threads spin afterwards. It passes the turn on first, so that the task may block.
    /// The next thread sleeps on until the shared queue has an event.
    /// </remarks>
    internal sealed class QueueWaiter : QueueThread
    {
        /// <summary>
        /// Pause in milliseconds between the looks of a task after the exit hook, when no thread
        /// wakes it. Short, because it delays the exit.
        /// </summary>
        private const int LookAgainMs = 20;

        /// <summary>
        /// Maximum number of threads. Few, because they stay until the exit. While all others run
        /// tasks, the last one keeps the turn and hands tasks to the thread pool.
        /// </summary>
        private const int ThreadsMax = 8;

        private static readonly object Lock = new object();
        private static readonly ConcurrentDictionary<ulong, Waiting> Waitings =
            new ConcurrentDictionary<ulong, Waiting>();
        private static readonly ConcurrentStack<QueueWaiter> Idle =
            new ConcurrentStack<QueueWaiter>();
        private static volatile QueueHandle? shared;

        // Only the thread whose turn it is uses these. It takes one event at a time, so that the
        // others stay in the shared queue and wake the next thread.
        private static readonly Inbox Ready = new Inbox(1);
        private static int threads = 1;

        private volatile bool runsTask;

        private QueueWaiter() => Start("cluster-gossip-waits");

        protected override bool DelaysExit => !runsTask;

        /// <summary>
        /// Starts the first thread, so that later waits cannot fail for lack of one. Returns the
        /// shared queue.
        /// </summary>
        internal static QueueHandle Prepare()
        {
            lock (Lock)
            {
                if (shared == null)
                {
                    QueueHandle queue = Calls.gossip_queue_new(0);
                    new QueueWaiter().TakeTurn(queue);
                    shared = queue;
                }
                return shared;
            }
        }

        /// <summary>
        /// Waits until the queue may have events or is freed, or until a token is cancelled. One
        /// task at a time may wait for a queue.
        /// </summary>
        internal static async Task WaitAsync(QueueHandle queue, CancellationToken first,
            CancellationToken second)
        {
            ulong notified = (shared ?? Prepare()).Id;
            Waiting waiting = new Waiting();
            // Added first, so that End finds the wait, or the wait finds Ended.
            Waitings[queue.Id] = waiting;
            try
            {
                if (Ended)
                {
                    await Task.Delay(LookAgainMs).ConfigureAwait(false);
                }
                // If the queue was freed, the caller gets the error from its next take.
                else if (Native.gossip_queue_notify(queue.Id, notified, queue.Id) == 0)
                {
                    using (first.Register(() => waiting.EndOnPool(first)))
                    using (second.Register(() => waiting.EndOnPool(second)))
                    {
                        CancellationToken cause = await waiting.Task.ConfigureAwait(false);
                        cause.ThrowIfCancellationRequested();
                    }
                }
            }
            finally
            {
                Waitings.TryRemove(queue.Id, out _);
            }
        }

        /// <summary>
        /// Ends all waits after <see cref="QueueThread.EndAll"/>, because exit handlers of the
        /// program may still wait for their tasks.
        /// </summary>
        internal static void End()
        {
            foreach (KeyValuePair<ulong, Waiting> each in Waitings)
            {
                each.Value.EndOnPool(default);
            }
        }

        /// <summary>
        /// The event in the inbox stands for the turn. It stays there until the turn is passed on,
        /// so that an exception cannot lose the turn.
        /// </summary>
        protected override void Deliver(Inbox inbox)
        {
            QueueHandle queue = shared!;
            while (!Ended && Ready.Take(queue, 0))
            {
                ulong tag = Ready.Tag;
                Ready.Skip();
                if (!Waitings.TryGetValue(tag, out Waiting? waiting))
                {
                    continue;
                }
                if (Successor() is QueueWaiter next)
                {
                    next.TakeTurn(queue);
                    inbox.Skip();
                    Continue(waiting);
                    return;
                }
                waiting.EndOnPool(default);
            }
            TakeTurn(queue);
            inbox.Skip();
        }

        /// <summary>An idle or a new thread. Null if there can be none.</summary>
        private static QueueWaiter? Successor()
        {
            if (!Idle.TryPop(out QueueWaiter? next) && threads < ThreadsMax)
            {
                try
                {
                    next = new QueueWaiter();
                    threads++;
                }
                catch (Exception error) when (!(error is ThreadAbortException))
                {
                    // The system has no thread or memory left, but the pool may have a thread.
                }
            }
            return next;
        }

        private void TakeTurn(QueueHandle queue) =>
            Calls.gossip_queue_notify(queue.Id, Queue.Id, 0);

        private void Continue(Waiting waiting)
        {
            runsTask = true;
            // As on the thread pool, a task leaves no context behind, and no thread that would keep
            // the process alive.
            ExecutionContext.Run(ExecutionContext.Capture()!,
                state => ((Waiting)state!).EndHere(), waiting);
            Thread.CurrentThread.IsBackground = true;
            runsTask = false;
            Idle.Push(this);
        }

        /// <summary>
        /// A wait, whose result is the token that has cancelled it, if any. The first end counts.
        /// </summary>
        private sealed class Waiting : TaskCompletionSource<CancellationToken>
        {
            private int ended;

            /// <summary>Runs the waiting task on this thread, up to its next wait.</summary>
            internal void EndHere()
            {
                if (Interlocked.Exchange(ref ended, 1) == 0)
                {
                    SetResult(default);
                }
            }

            /// <summary>For callers that the waiting task must not delay.</summary>
            internal void EndOnPool(CancellationToken cause)
            {
                if (Interlocked.Exchange(ref ended, 1) == 0)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(
                        state => SetResult((CancellationToken)state!), cause);
                }
            }
        }
    }
}
