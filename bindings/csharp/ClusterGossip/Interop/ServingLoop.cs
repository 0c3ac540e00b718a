using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// A loop that handles the messages of a queue. A leaving node waits for its backlog, unless
    /// the loop is itself waiting for the node.
    /// </summary>
    internal sealed class ServingLoop : IDisposable
    {
        private static readonly ConcurrentDictionary<ServingLoop, bool> Running =
            new ConcurrentDictionary<ServingLoop, bool>();

        /// <summary>The loops that the current asynchronous flow has entered.</summary>
        private static readonly AsyncLocal<ServingLoop[]?> Entered =
            new AsyncLocal<ServingLoop[]?>();

        // Guards pauses and isOver, so that the library gets the modes in their order.
        private readonly object state = new object();
        private readonly ulong queue;
        private readonly int mode;
        private int pauses;
        private volatile bool isOver;

        // The thread that the loop occupies, or the context on which it continues.
        private volatile object? runner;

        internal ServingLoop(QueueHandle queue, Thread? dispatcher = null)
        {
            runner = dispatcher;
            mode = dispatcher == null ? Constants.ReaderServing : Constants.ReaderCallbacks;
            this.queue = queue.Id;
            Running[this] = true;
            Update();
        }

        /// <summary>
        /// Keeps nodes from waiting for the loops that cannot continue during the current call,
        /// until the result is disposed of.
        /// </summary>
        internal static IDisposable PauseCallers(bool isBlocking)
        {
            object? context = isBlocking ? SynchronizationContext.Current : null;
            ServingLoop[] entered = Entered.Value ?? Array.Empty<ServingLoop>();
            return new Pause(Running.Keys.Where(loop => entered.Contains(loop)
                || loop.runner == Thread.CurrentThread
                || loop.runner is Thread { IsAlive: false }
                || (context != null && loop.runner == context)));
        }

        /// <summary>
        /// Keeps nodes from waiting for any loop. For the exit, so it takes no lock that a stopped
        /// thread could hold.
        /// </summary>
        internal static void EndAll()
        {
            foreach (KeyValuePair<ServingLoop, bool> each in Running)
            {
                each.Key.isOver = true;
                each.Key.Update();
            }
        }

        /// <summary>
        /// Reports a change that is about to be handed out. False for a request that has expired or
        /// was refused.
        /// </summary>
        internal static bool Begin(QueueHandle queue, Change change) =>
            change.Kind != ChangeKind.Message
            || Native.gossip_queue_begin(queue.Id, change.Seq) == 0
            || change.Seq == 0;

        /// <summary>Notes that the loop runs on this thread.</summary>
        internal void OccupyThread() => runner = Thread.CurrentThread;

        /// <summary>Notes that the caller's flow, including its tasks, runs the loop.</summary>
        internal void OccupyFlow(SynchronizationContext? context)
        {
            runner = context;
            IEnumerable<ServingLoop> outer = Entered.Value ?? Array.Empty<ServingLoop>();
            Entered.Value = outer.Where(loop => !loop.isOver).Concat(new[] { this }).ToArray();
        }

        public void Dispose()
        {
            lock (state)
            {
                // A later loop may be serving the queue by now.
                if (!isOver)
                {
                    isOver = true;
                    Update();
                }
            }
            Running.TryRemove(this, out _);
        }

        private void AddPauses(int count)
        {
            lock (state)
            {
                pauses += count;
                if (!isOver)
                {
                    Update();
                }
            }
        }

        // Ignores the status: nobody waits for a queue that was freed.
        private void Update() => Native.gossip_queue_set_reader(queue,
            isOver || pauses > 0 ? Constants.ReaderTracked : mode);

        private sealed class Pause : IDisposable
        {
            private readonly List<ServingLoop> loops;

            internal Pause(IEnumerable<ServingLoop> blocked)
            {
                loops = blocked.ToList();
                loops.ForEach(loop => loop.AddPauses(1));
            }

            public void Dispose() => loops.ForEach(loop => loop.AddPauses(-1));
        }
    }
}
