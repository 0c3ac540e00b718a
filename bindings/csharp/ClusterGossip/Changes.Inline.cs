using System;
using System.ComponentModel;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>A reading loop that other threads can bring up to date.</content>
    public sealed partial class Changes
    {
        private readonly object handling = new object();

        /// <summary>
        /// For framework adapters: calls <see cref="HandleQueued"/> whenever there are changes,
        /// until they end. A closing node waits for this loop as it does for a handler.
        /// </summary>
        [EditorBrowsable(EditorBrowsableState.Advanced)]
        public async Task HandleAllAsync(Action<Change> handler)
        {
            using ServingLoop? serving = StartLoop();
            serving?.OccupyFlow(null);
            HandleQueued(handler);
            while (!ended)
            {
                await QueueWaiter.WaitAsync(queue, default, token).ConfigureAwait(false);
                HandleQueued(handler);
            }
        }

        /// <summary>
        /// For framework adapters: handles the queued changes on the calling thread. Any thread may
        /// call this, also during <see cref="HandleAllAsync"/>. Changes are handled one at a time
        /// and in order, so all that arrived before the call have been handled when it returns.
        /// </summary>
        [EditorBrowsable(EditorBrowsableState.Advanced)]
        public void HandleQueued(Action<Change> handler)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            lock (handling)
            {
                while (TakeQueued() is Change change)
                {
                    handler!(change);
                }
            }
        }

        private Change? TakeQueued()
        {
            Enter();
            try
            {
                Change? next = null;
                while (next == null && (!IsEmpty || (!ended && Fill(0))))
                {
                    next = IsEmpty ? null : Next();
                }
                return next;
            }
            finally
            {
                Leave();
            }
        }
    }
}
