using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>
    /// Changes in the order in which they arrive, to enumerate, take in batches or await. Made by
    /// <see cref="Node.Changes(ChangeFilter, CancellationToken)"/>.
    /// </summary>
    /// <remarks>
    /// <para>
    /// A loop over them, <c>await foreach</c> or <c>foreach</c>, waits for further changes without
    /// a time limit. It ends when another thread calls <see cref="Dispose"/>, or after the last
    /// change when the node has left or is closed. Cancelling the token makes its next step throw
    /// <see cref="OperationCanceledException"/>, and a node that fails a
    /// <see cref="GossipException"/>. The subscription ends with the loop, also if you leave it.
    /// </para>
    /// <para>
    /// A leaving node waits up to <c>leave_timeout</c> for a loop over a listener to handle its
    /// backlog. Disposing of a listener refuses the requests that it has not handed out.
    /// </para>
    /// <para>
    /// No latest value is lost while nobody reads: changes of one key become one change with a
    /// count (<see cref="Change.Conflated"/>), so the waiting changes never outgrow the state. Only
    /// one thread may read at a time. Another one gets a <see cref="GossipException"/> with
    /// <see cref="GossipStatus.Busy"/>.
    /// </para>
    /// </remarks>
    public sealed partial class Changes : IDisposable
    {
        private static readonly Change[] Nothing = Array.Empty<Change>();

        private readonly CancellationToken token;
        private readonly QueueHandle queue;

        private readonly Inbox inbox = new Inbox();

        // Keeps the watch from being collected, which would end its changes.
        private readonly object? watchOwner;

        // The library tracks a listener's messages until they are handed out.
        private readonly bool isListener;
        private volatile ServingLoop? loop;

        // Who uses the inbox.
        private const int Nobody = 0, Reader = 1, Disposer = 2;
        private int reading;
        private volatile bool ended;
        private volatile bool nodeHasFailed;
        private volatile bool disposed;

        internal Changes(Node node, ChangeFilter filter, CancellationToken token)
        {
            Node = node;
            this.token = token;
            watchOwner = filter.WatchOwner;
            queue = Calls.gossip_queue_new(0);
            isListener = filter.Listen != null;
            try
            {
                if (isListener)
                {
                    Calls.gossip_queue_set_reader(queue.Id, Constants.ReaderTracked);
                }
                ended = filter.Subscribe(node, queue.Id, 0) == 0;
            }
            catch
            {
                queue.Dispose();
                throw;
            }
        }

        /// <summary>
        /// The node from which the changes come. It is not collected during an enumeration.
        /// </summary>
        public Node Node { get; }

        /// <summary>
        /// Whether no more changes will come, because the node has left, or because it or this
        /// object was closed.
        /// </summary>
        public bool Ended => ended && (disposed || IsEmpty);

        /// <summary>
        /// Takes the changes that have arrived. Waits for the first without a time limit.
        /// </summary>
        /// <returns>The changes; empty if no more will come.</returns>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public IReadOnlyList<Change> Take() => Take(Timeout.InfiniteTimeSpan);

        /// <summary>
        /// Takes the changes that have arrived. Waits for the first for a limited time.
        /// </summary>
        /// <param name="timeout">
        /// Maximum wait. Zero and less do not wait, <see cref="Timeout.InfiniteTimeSpan"/> waits
        /// for ever.
        /// </param>
        /// <returns>The changes; empty if none arrived in time, or no more will come.</returns>
        /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
        public IReadOnlyList<Change> Take(TimeSpan timeout)
        {
            Enter();
            try
            {
                Deadline deadline = new Deadline(timeout);
                IReadOnlyList<Change> all;
                do
                {
                    Wait(deadline);
                }
                while (!TryDrain(out all));
                return all;
            }
            finally
            {
                Leave();
            }
        }

        /// <summary>
        /// Takes the changes that have arrived. Waits for the first without blocking a thread.
        /// </summary>
        /// <param name="cancellationToken">Ends this wait. The subscription continues.</param>
        /// <returns>The changes; empty if no more will come.</returns>
        /// <exception cref="OperationCanceledException">A token was cancelled.</exception>
        public async Task<IReadOnlyList<Change>> TakeAsync(
            CancellationToken cancellationToken = default)
        {
            Enter();
            try
            {
                IReadOnlyList<Change> all;
                do
                {
                    await WaitAsync(cancellationToken).ConfigureAwait(false);
                }
                while (!TryDrain(out all));
                return all;
            }
            finally
            {
                Leave();
            }
        }

        /// <summary>
        /// Enumerates the changes one by one, for <c>foreach</c>. Blocks while there are none.
        /// </summary>
        /// <returns>The enumerator. The subscription ends when it is disposed of.</returns>
        public IEnumerator<Change> GetEnumerator()
        {
            try
            {
                foreach (Change change in ToBlockingEnumerable())
                {
                    yield return change;
                }
            }
            finally
            {
                Dispose();
            }
        }

        /// <summary>
        /// The changes as a sequence for LINQ, which blocks while there are none.
        /// </summary>
        /// <returns>
        /// The sequence. Each enumeration continues at the next change, and the subscription goes
        /// on until <see cref="Dispose"/>.
        /// </returns>
        public IEnumerable<Change> ToBlockingEnumerable()
        {
            using ServingLoop? serving = StartLoop();
            // The loop's body may await, and then continue on another thread.
            serving?.OccupyFlow(null);
            while (true)
            {
                serving?.OccupyThread();
                Change? next;
                Enter();
                try
                {
                    Wait(new Deadline(Timeout.InfiniteTimeSpan));
                    if (IsEmpty)
                    {
                        yield break;
                    }
                    next = Next();
                }
                finally
                {
                    Leave();
                }
                if (next != null)
                {
                    yield return next;
                }
            }
        }

        /// <summary>
        /// Ends the subscription, and an enumeration in another thread. Drops changes that were not
        /// read.
        /// </summary>
        public void Dispose()
        {
            disposed = true;
            ended = true;
            queue.Dispose();
            loop?.Dispose();
            if (Interlocked.CompareExchange(ref reading, Disposer, Nobody) == Nobody)
            {
                Leave();
            }
        }

        private bool IsEmpty => inbox.IsEmpty;

        /// <summary>Makes a leaving node wait for the reader. Null except for listeners.</summary>
        internal ServingLoop? StartLoop()
        {
            loop?.Dispose();
            return loop = isListener && !disposed ? new ServingLoop(queue) : null;
        }

        /// <summary>Hands out the next change of the batch. Null at its end.</summary>
        internal Change? Poll()
        {
            Enter();
            try
            {
                Change? next = null;
                while (next == null && !IsEmpty)
                {
                    next = Next();
                }
                return next;
            }
            finally
            {
                Leave();
            }
        }

        /// <summary>Like <see cref="WaitAsync"/>, for a caller that has not entered.</summary>
        internal async Task WaitToPollAsync(CancellationToken cancellationToken)
        {
            Enter();
            try
            {
                await WaitAsync(cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                Leave();
            }
        }

        /// <summary>
        /// Waits until a change can be read without waiting, or no more will come.
        /// </summary>
        internal async Task WaitAsync(CancellationToken cancellationToken)
        {
            while (IsEmpty && !ended)
            {
                cancellationToken.ThrowIfCancellationRequested();
                token.ThrowIfCancellationRequested();
                if (!Fill(0))
                {
                    await QueueWaiter.WaitAsync(queue, cancellationToken, token)
                        .ConfigureAwait(false);
                }
            }
            WithholdIfCancelled(cancellationToken);
        }

        /// <summary>
        /// Drops the changes that were not read, for a caller that only needs to know that
        /// something changed.
        /// </summary>
        internal void Drop() => inbox.Clear();

        /// <summary>Like <see cref="WaitAsync"/>, but blocks, and has a time limit.</summary>
        private void Wait(Deadline deadline)
        {
            while (IsEmpty && !ended)
            {
                token.ThrowIfCancellationRequested();
                int slice = deadline.Slice;
                if (!Fill(slice))
                {
                    if (slice == 0)
                    {
                        break;
                    }
                    Interrupts.Check();
                }
            }
            WithholdIfCancelled(default);
        }

        /// <summary>Throws if changes wait behind a cancelled token. They stay.</summary>
        private void WithholdIfCancelled(CancellationToken cancellationToken)
        {
            if (!IsEmpty)
            {
                cancellationToken.ThrowIfCancellationRequested();
                token.ThrowIfCancellationRequested();
            }
        }

        /// <summary>
        /// Takes the next batch, or finds that no more will come. False if there was none in time.
        /// </summary>
        private bool Fill(int timeoutMs)
        {
            try
            {
                if (nodeHasFailed)
                {
                    // Throws at once, with the reason.
                    Node.WaitSynced(TimeSpan.Zero);
                }
                if (!inbox.Take(queue, timeoutMs))
                {
                    return false;
                }
            }
            catch (ObjectDisposedException)
            {
                ended = true;
                return true;
            }
            NoteEnd();
            return true;
        }

        /// <summary>
        /// Hands out the next change. Null for a request that has expired or was refused.
        /// </summary>
        private Change? Next()
        {
            Change next = inbox.Read(Node.Codecs);
            NoteEnd();
            return !isListener || ServingLoop.Begin(queue, next) ? next : null;
        }

        /// <summary>Like <see cref="Drain"/>. False if it has skipped the whole batch.</summary>
        private bool TryDrain(out IReadOnlyList<Change> all)
        {
            bool wasEmpty = IsEmpty;
            all = Drain();
            return wasEmpty || all.Count > 0;
        }

        /// <summary>
        /// Handles the last event of the subscription, if it is the next one. Allocates nothing,
        /// because the caller would lose the change that it has read.
        /// </summary>
        private void NoteEnd()
        {
            if (!IsEmpty && inbox.Kind == ChangeKind.Closed)
            {
                nodeHasFailed = inbox.Code == (int)GossipStatus.Failed;
                ended = !nodeHasFailed;
                inbox.Clear();
            }
        }

        /// <summary>
        /// Hands out all changes of the batch. Those for which there is no memory stay for the next
        /// call.
        /// </summary>
        private IReadOnlyList<Change> Drain()
        {
            if (IsEmpty)
            {
                return Nothing;
            }
            List<Change> all = new List<Change>(inbox.Count);
            int read = 0;
            try
            {
                while (!IsEmpty)
                {
                    // Make the place first, because a change that was read does not stay.
                    all.Add(null!);
                    if (Next() is Change next)
                    {
                        all[read++] = next;
                    }
                    else
                    {
                        all.RemoveAt(read);
                    }
                }
            }
            catch (OutOfMemoryException) when (read != 0)
            {
                all.RemoveRange(read, all.Count - read);
            }
            return all;
        }

        private void Enter()
        {
            int holder;
            // Dispose is no second reader, and is done in a moment.
            while ((holder = Interlocked.CompareExchange(ref reading, Reader, Nobody)) == Disposer)
            {
                Thread.Yield();
            }
            if (holder != Nobody)
            {
                throw Errors.Make(GossipStatus.Busy,
                    "another thread or task is reading these changes");
            }
            if (disposed)
            {
                Drop();
            }
        }

        private void Leave()
        {
            if (disposed)
            {
                Drop();
            }
            Interlocked.Exchange(ref reading, Nobody);
        }
    }
}
