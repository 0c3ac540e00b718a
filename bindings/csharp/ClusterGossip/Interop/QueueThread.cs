using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>A queue, and a thread that hands over its events until the process exits.</summary>
    internal abstract class QueueThread
    {
        /// <summary>
        /// Pause in milliseconds after a failure, so that a lasting one keeps no processor busy.
        /// </summary>
        protected const int PauseMs = 100;

        /// <summary>Timeout of a take. Only Mono delays its exit for a native call.</summary>
#if NET
        private const int TakeMs = Timeout.Infinite;
#else
        private const int TakeMs = Constants.SliceMs;
#endif

        /// <summary>All that were started and not removed, with their threads.</summary>
        private static readonly ConcurrentDictionary<QueueThread, Thread?> All =
            new ConcurrentDictionary<QueueThread, Thread?>();

        private static volatile bool ended;

        /// <summary>Whether the exit hook has ended the threads.</summary>
        protected static bool Ended => ended;

        protected QueueHandle Queue { get; } = Calls.gossip_queue_new(0);

        /// <summary>Null before the start and after the removal.</summary>
        protected Thread? OwnThread => All.TryGetValue(this, out Thread? thread) ? thread : null;

        /// <summary>Whether the exit waits a moment for the thread to end.</summary>
        protected virtual bool DelaysExit => true;

        /// <summary>
        /// Ends all threads at exit. Takes no lock, because a stopped thread could hold it.
        /// </summary>
        internal static void EndAll()
        {
            ended = true;
            foreach (KeyValuePair<QueueThread, Thread?> each in All)
            {
                Native.gossip_queue_wake(each.Key.Queue.Id);
            }
            Stopwatch time = Stopwatch.StartNew();
            foreach (KeyValuePair<QueueThread, Thread?> each in All)
            {
                if (each.Value != Thread.CurrentThread && each.Key.DelaysExit)
                {
                    // Mono may abort the process if it has to stop a thread that is returning from
                    // a native call.
                    each.Value?.Join((int)Math.Max(0, Constants.ExitMs - time.ElapsedMilliseconds));
                }
            }
        }

        /// <summary>Starts the thread. Removes this object if that fails.</summary>
        protected void Start(string name)
        {
            try
            {
                // Made here, because a lack of memory in the thread would end the process.
                Inbox inbox = new Inbox();
                All[this] = null;
                // Exit handlers of the program may still subscribe, but get no calls.
                All.TryUpdate(this, ended ? null : Threads.Start(() => Run(inbox), name), null);
            }
            catch
            {
                Remove();
                throw;
            }
        }

        /// <summary>Frees the queue, which ends the thread.</summary>
        protected virtual void Remove()
        {
            Queue.Dispose();
            All.TryRemove(this, out _);
        }

        /// <summary>Called on the thread before each event. False ends the thread.</summary>
        protected virtual bool GoesOn() => true;

        /// <summary>Hands over the next event, and drops it from the inbox.</summary>
        protected abstract void Deliver(Inbox inbox);

        private void Run(Inbox inbox)
        {
            while (!ended)
            {
                try
                {
                    if (!GoesOn())
                    {
                        break;
                    }
                    if (!inbox.IsEmpty || inbox.Take(Queue, TakeMs))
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
                    // Go on, so that later events arrive.
                    Dispatcher.Report("a change could not be delivered", null, error);
                    Thread.Sleep(PauseMs);
                }
            }
            inbox.Dispose();
        }
    }
}
