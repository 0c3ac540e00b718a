using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Waits for any number of queues with one thread. They notify its queue, with their id as the
    /// tag.
    /// </summary>
    internal sealed class QueueWaiter : QueueThread
    {
        /// <summary>
        /// Pause in milliseconds between the looks of a task after the exit hook, when no thread
        /// wakes it. Short, because it delays the exit.
        /// </summary>
        private const int LookAgainMs = 20;

        private static readonly object Lock = new object();
        private static readonly ConcurrentDictionary<ulong, TaskCompletionSource<bool>> Waitings =
            new ConcurrentDictionary<ulong, TaskCompletionSource<bool>>();
        private static volatile QueueWaiter? one;

        private QueueWaiter() => Start("cluster-gossip-waits");

        /// <summary>Starts the thread, so that later waits cannot fail for lack of one.</summary>
        internal static QueueWaiter Prepare()
        {
            lock (Lock)
            {
                return one ??= new QueueWaiter();
            }
        }

        /// <summary>
        /// Waits until the queue may have events or is freed, or until a token is cancelled. One
        /// task at a time may wait for a queue.
        /// </summary>
        internal static async Task WaitAsync(QueueHandle queue, CancellationToken first,
            CancellationToken second)
        {
            ulong notified = (one ?? Prepare()).Queue.Id;
            // Run continuations on other threads, because this one must serve the other waits.
            TaskCompletionSource<bool> ready =
                new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            // Added first, so that End finds the wait, or the wait finds Ended.
            Waitings[queue.Id] = ready;
            try
            {
                if (Ended)
                {
                    await Task.Delay(LookAgainMs).ConfigureAwait(false);
                }
                // If the queue was freed, the caller gets the error from its next take.
                else if (Native.gossip_queue_notify(queue.Id, notified, queue.Id) == 0)
                {
                    using (first.Register(() => ready.TrySetCanceled(first)))
                    using (second.Register(() => ready.TrySetCanceled(second)))
                    {
                        await ready.Task.ConfigureAwait(false);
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
            foreach (KeyValuePair<ulong, TaskCompletionSource<bool>> each in Waitings)
            {
                each.Value.TrySetResult(true);
            }
        }

        protected override void Deliver(Inbox inbox)
        {
            if (Waitings.TryGetValue(inbox.Tag, out TaskCompletionSource<bool>? ready))
            {
                ready.TrySetResult(true);
            }
            inbox.Skip();
        }
    }
}
