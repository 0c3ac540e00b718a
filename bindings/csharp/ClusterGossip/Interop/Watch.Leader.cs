using System;
using System.Text;

namespace ClusterGossip.Interop
{
    /// <content>The watch of a candidate.</content>
    internal sealed unsafe partial class Watch
    {
        private bool takesTerms;

        /// <summary>The term that the last wait has taken; 0 if the job is over.</summary>
        internal ulong Term { get; private set; }

        /// <summary>Stands as a candidate. The name ends with a NUL.</summary>
        internal static Watch Leader(Node node, ulong nodeId, byte[] name, UIntPtr quorum, int ms)
        {
            Watch watch = new Watch(node) { hidesLeaving = true, takesTerms = true };
            ulong id;
            fixed (byte* n = name, e = Scratch.Current.Error)
            {
                Node.CheckWithWords(Native.gossip_watch_leader(nodeId, n,
                    (UIntPtr)(name.Length - 1), quorum, ms, &id, e, (UIntPtr)Constants.Errbuf));
            }
            watch.handle.Own(id);
            return watch;
        }

        /// <summary>Campaigns for a job. The name ends with a NUL.</summary>
        internal static Watch Job(Node node, ulong nodeId, byte[] name,
            (UIntPtr Quorum, int LeaseMs, long WatchdogMs) how, uint flags)
        {
            Watch watch = new Watch(node) { takesTerms = true };
            ulong id;
            fixed (byte* n = name, e = Scratch.Current.Error)
            {
                Node.CheckWithWords(Native.gossip_watch_job(nodeId, n, (UIntPtr)(name.Length - 1),
                    how.Quorum, how.LeaseMs, how.WatchdogMs, flags, &id, e,
                    (UIntPtr)Constants.Errbuf));
            }
            watch.handle.Own(id);
            return watch;
        }

        /// <summary>Blocks until the term has ended. Any error ends the term too.</summary>
        internal void WaitEnd(ulong term) => _ = Native.gossip_term_wait_end(handle.Id, term, -1);

        internal void ReportProgress(ulong term) =>
            _ = Native.gossip_term_progress(handle.Id, term);

        /// <summary>Whether the job goes on although the work of its term has failed.</summary>
        internal bool Excuses(Exception error)
        {
            byte[] text = Encoding.UTF8.GetBytes(error.GetType().Name + ": " + error.Message);
            int goesOn = 0;
            fixed (byte* t = text)
            {
                _ = Native.gossip_term_failed(handle.Id, Term, t, (UIntPtr)text.Length, &goesOn);
            }
            return goesOn != 0;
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
