using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Interop
{
    /// <summary>Starts work that outlives its caller.</summary>
    internal static class Background
    {
        /// <summary>Makes a blocking call without occupying the thread pool.</summary>
        internal static Task Block(Action call) => Task.Factory.StartNew(call,
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        /// <summary>
        /// Runs a loop on the thread pool, without the caller's execution context. The loop is not
        /// collected while it runs. Its failure is reported, and does not fail the task.
        /// </summary>
        internal static Task Loop(string what, Func<Task> loop)
        {
            async Task RunAsync()
            {
                GCHandle root = GCHandle.Alloc(loop);
                try
                {
                    await loop().ConfigureAwait(false);
                }
                catch (Exception error) when (!(error is ThreadAbortException))
                {
                    Dispatcher.Report(what + " ended unexpectedly", null, error);
                }
                finally
                {
                    root.Free();
                }
            }
            if (ExecutionContext.IsFlowSuppressed())
            {
                return Task.Run(RunAsync);
            }
            using (ExecutionContext.SuppressFlow())
            {
                return Task.Run(RunAsync);
            }
        }
    }
}
