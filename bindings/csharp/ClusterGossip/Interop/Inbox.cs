using System;
using System.Runtime.InteropServices;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Events that were taken from a queue. They stay in native memory until they are read one by
    /// one, so that a lack of memory, or another exception, loses none of them.
    /// </summary>
    /// <remarks>One thread at a time may use it.</remarks>
    internal sealed unsafe class Inbox : SafeHandle
    {
        private readonly Packed reader = new Packed();
        private readonly int batchMax;

        // The events that were not read, as packed records, and the size of the next one. Equal if
        // there was no memory to pack the batch, which then waits for the next Take.
        private byte* next, end;
        private long size;

        internal Inbox(int batchMax = Constants.Batch)
            : base(IntPtr.Zero, true)
        {
            this.batchMax = batchMax;
        }

        public override bool IsInvalid => handle == IntPtr.Zero;

        /// <summary>Whether no event can be read before the next <see cref="Take"/>.</summary>
        internal bool IsEmpty => next == end;

        /// <summary>Number of events that were taken together, read or not.</summary>
        internal int Count => (int)Native.gossip_events_len(handle);

        /// <summary>The kind of the next event.</summary>
        internal ChangeKind Kind => (ChangeKind)Packed.KindOf(next);

        /// <summary>The code of the next event.</summary>
        internal int Code => Packed.CodeOf(next);

        /// <summary>The tag of the next event.</summary>
        internal ulong Tag => Packed.TagOf(next);

        /// <summary>
        /// Takes the events that have arrived. Waits up to timeoutMs for the first. False if none
        /// arrived. After an <see cref="OutOfMemoryException"/> the next call returns them.
        /// </summary>
        internal bool Take(QueueHandle queue, int timeoutMs)
        {
            int status = 0;
            bool hasMemory = true;
            try
            {
            }
            finally
            {
                // The runtime does not abort a thread in this block. Events that the library has
                // handed over would be lost otherwise.
                if (IsInvalid)
                {
                    IntPtr events;
                    status = Native.gossip_queue_take(
                        queue.Id, (UIntPtr)(uint)batchMax, timeoutMs, &events);
                    if (status == 0)
                    {
                        SetHandle(events);
                    }
                }
                if (status == 0)
                {
                    UIntPtr length;
                    byte* first = Native.gossip_events_packed(handle, &length);
                    hasMemory = first != null;
                    if (hasMemory)
                    {
                        end = first + (ulong)length;
                        MoveTo(first);
                    }
                }
            }
            if (!hasMemory)
            {
                throw new OutOfMemoryException("Out of memory while reading a batch of events.");
            }
            if (status == 0)
            {
                return true;
            }
            if (status == (int)GossipStatus.Timeout || status == (int)GossipStatus.Interrupted)
            {
                return false;
            }
            throw Errors.Make(status, null);
        }

        /// <summary>Reads the next event. It stays if that fails.</summary>
        internal Change Read(MessageCodecs codecs)
        {
            Change change = reader.Change(next, end, codecs, true);
            Skip();
            return change;
        }

        /// <summary>Reads the next event without its value. It stays.</summary>
        internal Change ReadWithoutValue() => reader.Change(next, end, MessageTypes.Shared, false);

        /// <summary>Drops the next event.</summary>
        internal void Skip() => MoveTo(next + size);

        /// <summary>Drops all events.</summary>
        internal void Clear()
        {
            IntPtr events = handle;
            next = end = null;
            SetHandle(IntPtr.Zero);
            Native.gossip_events_free(events);
        }

        private void MoveTo(byte* record)
        {
            if (record == end)
            {
                Clear();
                return;
            }
            next = record;
            try
            {
                size = Packed.Size(record, end);
            }
            catch (InvalidOperationException)
            {
                // Nothing behind this record can be found.
                Clear();
                throw;
            }
        }

        protected override bool ReleaseHandle()
        {
            Native.gossip_events_free(handle);
            return true;
        }
    }
}
