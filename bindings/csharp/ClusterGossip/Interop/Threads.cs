using System;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>Starts the threads of the binding.</summary>
    internal static class Threads
    {
        /// <summary>
        /// Starts a background thread. It does not inherit the execution context of its starter,
        /// because it would keep the objects in there alive, and pass them to all handlers.
        /// </summary>
        /// <exception cref="GossipException">
        /// <see cref="GossipStatus.NoResources"/>: the system has no thread or memory left.
        /// </exception>
        internal static Thread Start(ThreadStart run, string name)
        {
            Thread thread = new Thread(run) { IsBackground = true, Name = name };
            bool suppress = !ExecutionContext.IsFlowSuppressed();
            AsyncFlowControl flow =
                suppress ? ExecutionContext.SuppressFlow() : default;
            try
            {
                thread.Start();
                return thread;
            }
            // Each runtime has its own exception for this.
            catch (SystemException error) when (!(error is ThreadInterruptedException))
            {
                // Not error.Message: .NET loads the library ICU to translate it, and ends the
                // process if there is no file descriptor for that.
                throw Errors.Make(GossipStatus.NoResources,
                    "the system cannot start a thread (" + error.GetType().Name
                    + "): raise the process limits for threads, memory and open files");
            }
            finally
            {
                if (suppress)
                {
                    flow.Undo();
                }
            }
        }
    }

    /// <summary>Lets <see cref="Thread.Interrupt"/> end waits in native calls.</summary>
    internal static class Interrupts
    {
        /// <summary>
        /// Throws <see cref="ThreadInterruptedException"/> if the current thread was interrupted.
        /// </summary>
        internal static void Check() => Thread.Sleep(0);
    }
}
