using System;
using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Owns a native object by its 64-bit id, which does not fit into a pointer on every platform.
    /// Dispose or the finalizer releases it. Late calls and second releases do no harm, because the
    /// library returns an error status for a stale id.
    /// </summary>
    internal abstract class IdHandle : SafeHandle
    {
        protected IdHandle()
            : base(IntPtr.Zero, true)
        {
        }

        /// <summary>The id of the native object.</summary>
        internal ulong Id { get; private set; }

        public override bool IsInvalid => handle == IntPtr.Zero;

        /// <summary>
        /// Takes over a native object. The handle is made before the object, because after a lack
        /// of memory in between nobody could release the object.
        /// </summary>
        internal void Own(ulong id)
        {
            Id = id;
            // SafeHandle needs a pointer that is not 0 while it is open. The id has its own field.
            SetHandle((IntPtr)(id == 0 ? 0 : 1));
        }
    }

    /// <summary>
    /// Owns a node. If it is released without Dispose, the node announces that it leaves, without
    /// waiting, because finalizers must not block.
    /// </summary>
    internal sealed class NodeHandle : IdHandle
    {
        /// <summary>Open nodes, to be closed at exit. The values have no meaning.</summary>
        private static readonly ConcurrentDictionary<ulong, bool> Open =
            new ConcurrentDictionary<ulong, bool>();

        /// <summary>Notes that the node must be closed at exit.</summary>
        internal NodeHandle Opened()
        {
            Open[Id] = true;
            return this;
        }

        /// <summary>Marks the node as closed, so that nothing is released later.</summary>
        internal void Forget()
        {
            Open.TryRemove(Id, out bool ignored);
            CrashFlush.Remove(Id);
            SetHandleAsInvalid();
            GC.SuppressFinalize(this);
        }

        /// <summary>
        /// Makes each open node leave at exit. Waits only for the flush of its shared values,
        /// journals and bans.
        /// </summary>
        internal static void AbandonAll()
        {
            foreach (ulong id in Open.Keys)
            {
                Native.gossip_withdraw(id);
                Native.gossip_leave_flush(id);
                Abandon(id);
            }
        }

        protected override bool ReleaseHandle()
        {
            Open.TryRemove(Id, out bool ignored);
            CrashFlush.Remove(Id);
            Abandon(Id);
            return true;
        }

        private static void Abandon(ulong id)
        {
            Native.gossip_leave_nowait(id);
            Native.gossip_close_nowait(id);
        }
    }
}
