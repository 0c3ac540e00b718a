using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// The exit of the process closes all nodes, while threads may still use them. An exception in
    /// such a thread would turn a clean exit into a crash.
    /// </summary>
    internal static class ProcessEnd
    {
        private static volatile int thread;

        /// <summary>Notes that the current thread runs the exit of the process.</summary>
        internal static void Begin() => thread = Environment.CurrentManagedThreadId;

        /// <summary>Whether a call has failed because the exit has closed the node.</summary>
        internal static bool HasClosed(int status)
        {
            return thread != 0
                && (status == (int)GossipStatus.Closed || status == (int)GossipStatus.Left);
        }

        /// <summary>Waits for the handler that holds a lock.</summary>
        internal static void AwaitHandler(object running, Func<bool>? givesUp = null)
        {
            AwaitHandler(milliseconds =>
            {
                bool hasEnded = Monitor.TryEnter(running, milliseconds);
                if (hasEnded)
                {
                    Monitor.Exit(running);
                }
                return hasEnded || givesUp?.Invoke() == true;
            });
        }

        /// <summary>
        /// Waits for a handler with a function that waits for a number of milliseconds. Gives up at
        /// exit, because the handler may have called <see cref="Environment.Exit"/>. That waits for
        /// the exit handlers, which .NET calls on another thread.
        /// </summary>
        internal static void AwaitHandler(Func<int, bool> hasEnded)
        {
            while (!hasEnded(Constants.ExitMs) && thread == 0)
            {
                // The handler still runs.
            }
        }

        /// <summary>
        /// A task that ends with a handler, or soon if the process exits; see
        /// <see cref="AwaitHandler(Func{int, bool})"/>.
        /// </summary>
        internal static Task UntilExit(Task handler) =>
            thread == 0 ? handler : Task.WhenAny(handler, Task.Delay(Constants.ExitMs));

        /// <summary>
        /// Called before a failed call throws. If the exit has closed the node, waits until the
        /// runtime stops this thread. Does not wait for ever, because an exit handler of the
        /// program may wait for this thread.
        /// </summary>
        internal static void Await(int status)
        {
            if (!HasClosed(status) || thread == Environment.CurrentManagedThreadId)
            {
                return;
            }
            // The binding catches exceptions of handlers, and tasks those of their code. Nothing
            // catches those of timers and other callbacks on the thread pool. An async method that
            // continues there cannot be told from them, so it waits too.
            if (!Dispatcher.InHandler && Task.CurrentId == null)
            {
                Thread.Sleep(Constants.StopMs);
            }
        }
    }
}
