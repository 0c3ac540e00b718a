using System;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>A schedule that runs in the background, from <c>Node.Schedule</c>.</summary>
    public sealed class GossipSchedule : IDisposable
    {
        private readonly Watch job;
        private readonly Task ended;

        internal GossipSchedule(Watch job, Func<Task> loop)
        {
            this.job = job;
            ended = Background.Loop("a schedule", loop);
        }

        /// <summary>Starts no further run on this node. A running slot is not canceled.</summary>
        /// <returns>A task that completes when the running slot, if any, has returned.</returns>
        public Task StopAsync()
        {
            Dispose();
            return ended;
        }

        /// <summary>
        /// Like <see cref="StopAsync"/>, but leaves the wait for a running slot to the node's
        /// shutdown, which has a time limit.
        /// </summary>
        public void Dispose() => job.Stop();
    }
}
