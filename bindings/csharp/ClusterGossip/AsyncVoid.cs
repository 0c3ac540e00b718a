using System;
using System.Runtime.CompilerServices;
using System.Threading;

namespace ClusterGossip
{
    /// <summary>Reports the exception of an <c>async void</c> handler as a failure.</summary>
    /// <remarks>
    /// An async lambda that is passed as an Action or event handler has no task. It posts its
    /// exception to the synchronization context, and without a context the exception ends the
    /// process. Every replica gets the same change, so all of them would crash.
    /// </remarks>
    internal sealed class AsyncVoid : SynchronizationContext
    {
        // Null behind a fake or a wrapper, which has no HandlerFailed event.
        private readonly Node? node;
        private readonly Change change;

        private AsyncVoid(Node? node, Change change)
        {
            this.node = node;
            this.change = change;
        }

        public override void Post(SendOrPostCallback d, object? state) =>
            ThreadPool.QueueUserWorkItem(_ =>
            {
                try
                {
                    d(state);
                }
                catch (Exception error)
                {
                    Handlers.ReportFailure(node, error, change);
                }
            });

        /// <summary>Wraps a call of the program's handlers if any of them is async.</summary>
        internal static Action<Change> Guard(
            Node? node, Action<Change> call, params Delegate?[] handlers)
        {
            if (!Array.Exists(handlers, IsAsync))
            {
                return call;
            }
            return change =>
            {
                SynchronizationContext? previous = Current;
                SetSynchronizationContext(new AsyncVoid(node, change));
                try
                {
                    call(change);
                }
                finally
                {
                    SetSynchronizationContext(previous);
                }
            };
        }

        private static bool IsAsync(Delegate? handler)
        {
            try
            {
                return handler?.Method.IsDefined(typeof(AsyncStateMachineAttribute), false) == true;
            }
            catch (NotSupportedException)
            {
                // Ahead-of-time compilation may omit the metadata. A needless guard is harmless.
                return true;
            }
        }
    }
}
