using System;

namespace ClusterGossip.Interop
{
    /// <content>The watch of a candidate.</content>
    internal sealed unsafe partial class Watch
    {
        /// <summary>Stands as a candidate. The name ends with a NUL.</summary>
        internal static Watch Leader(Node node, ulong nodeId, byte[] name, UIntPtr quorum, int ms)
        {
            Watch watch = new Watch(node) { hidesLeaving = true };
            ulong id;
            fixed (byte* n = name, e = Scratch.Current.Error)
            {
                Node.CheckWithWords(Native.gossip_watch_leader(nodeId, n,
                    (UIntPtr)(name.Length - 1), quorum, ms, &id, e, (UIntPtr)Constants.Errbuf));
            }
            watch.handle.Own(id);
            return watch;
        }

        /// <summary>The term in which the node leads; 0 if none, or if this was freed.</summary>
        internal ulong Leads(out long leftMs)
        {
            ulong term = 0;
            long left = 0;
            int status = Native.gossip_leads(handle.Id, &term, &left);
            GC.KeepAlive(this);
            leftMs = left;
            return status == 0 ? term : 0;
        }
    }
}
