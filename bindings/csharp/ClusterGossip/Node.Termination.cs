#if NET
using System;
using System.Runtime.InteropServices;
using System.Threading;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Leaves the cluster when a signal ends the program.</content>
    public sealed partial class Node
    {
        private PosixSignalRegistration[] terminations = Array.Empty<PosixSignalRegistration>();

        private void OnTermination(Action leave)
        {
            // After the handler, the runtime ends the program as it would without it.
            terminations = new[]
            {
                PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => leave()),
                PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => leave()),
            };
        }

        /// <summary>
        /// Another handler may cancel the termination to drain a web server, whose requests still
        /// read the node. A handler cannot know that, because their order is unspecified.
        /// </summary>
        private void LeaveButStayReadable()
        {
            leaving.Cancel();
            // Ignore each status: the node may have ended already.
            Withdraw();
            Native.gossip_leave(handle.Id, Timeout.Infinite);
            // Saves the node's files, because the signal may skip the exit hook.
            Native.gossip_leave_flush(handle.Id);
        }

        private void ForgetTermination()
        {
            foreach (PosixSignalRegistration each in terminations)
            {
                each.Dispose();
            }
        }
    }
}
#endif
