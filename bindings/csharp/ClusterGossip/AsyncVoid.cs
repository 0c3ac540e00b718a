using System;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>Gives an <c>async void</c> handler a task that can be awaited.</summary>
    /// <remarks>
    /// An async lambda has no task if it is an event handler or is stored in an Action. It reports
    /// its start, its exception and its end to the synchronization context instead. Without a
    /// context, the exception ends the process, and every replica gets the same change.
    /// </remarks>
    internal sealed class AsyncVoid : SynchronizationContext
    {
        private readonly TaskCompletionSource<bool> completion = new TaskCompletionSource<bool>();

        // Running async void methods and posted callbacks, plus one for the call itself. A method
        // posts its exception before it reports its end, so the task cannot miss the exception.
        private int pending = 1;
        private int hasEnded;
        private Exception? failure;

        public override void OperationStarted() => Interlocked.Increment(ref pending);

        public override void OperationCompleted()
        {
            if (Interlocked.Decrement(ref pending) != 0
                || Interlocked.Exchange(ref hasEnded, 1) != 0)
            {
                return;
            }
            if (failure == null)
            {
                completion.SetResult(true);
            }
            else
            {
                completion.SetException(failure);
            }
        }

        public override void Post(SendOrPostCallback d, object? state)
        {
            OperationStarted();
            ThreadPool.QueueUserWorkItem(_ => Run(() => d(state)));
        }

        /// <summary>Makes a call, and awaits the async void methods that it starts.</summary>
        internal static Task RunAsync(Action call)
        {
            SynchronizationContext? previous = Current;
            AsyncVoid context = new AsyncVoid();
            SetSynchronizationContext(context);
            context.Run(call);
            SetSynchronizationContext(previous);
            return context.completion.Task;
        }

        /// <summary>Whether any method of a handler is async.</summary>
        internal static bool IsAsync(Delegate? handler)
        {
            try
            {
                return handler != null && Array.Exists(handler.GetInvocationList(),
                    part => part.Method.IsDefined(typeof(AsyncStateMachineAttribute), false));
            }
            catch (NotSupportedException)
            {
                // Ahead-of-time compilation may omit the metadata. Any handler can be awaited.
                return true;
            }
        }

        private void Run(Action step)
        {
            try
            {
                step();
            }
            catch (Exception error)
            {
                if (Volatile.Read(ref hasEnded) != 0
                    || Interlocked.CompareExchange(ref failure, error, null) != null)
                {
                    Dispatcher.Report("a handler has failed", null, error);
                }
            }
            OperationCompleted();
        }
    }
}
