using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>One term in which a node leads. Made by <see cref="Node.LeadAsync"/>.</summary>
    public sealed class Leadership : IDisposable
    {
        // Never disposed of, because work may use the token after the term.
        private readonly CancellationTokenSource source = new CancellationTokenSource();
        private readonly Watch watch;

        internal Leadership(Watch watch, ulong term, Watch end, CancellationToken resigning)
        {
            (this.watch, Term) = (watch, term);
            CancellationTokenRegistration link = resigning.Register(Stop);
            // A thread of its own, because a busy thread pool would let the work outlast the lease.
            Task.Factory.StartNew(() => Guard(end, link), CancellationToken.None,
                TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        /// <summary>Grows from one leader to the next, so a database can refuse old ones.</summary>
        public ulong Term { get; }

        /// <summary>Cancelled when the term ends, and before the node resigns or leaves.</summary>
        public CancellationToken Token => source.Token;

        /// <summary>Time for which the node surely leads; zero if the term has ended.</summary>
        public TimeSpan TimeLeft =>
            TimeSpan.FromMilliseconds(watch.Leads(out long leftMs) == Term ? leftMs : 0);

        /// <summary>Cancels <see cref="Token"/>, and resigns. Await the work first.</summary>
        public void Dispose()
        {
            Stop();
            watch.Dispose();
        }

        private void Guard(Watch end, CancellationTokenRegistration link)
        {
            try
            {
                end.Wait(0, null, Token);
            }
            catch (Exception)
            {
                // Any error of the wait ends the term too.
            }
            Stop();
            link.Dispose();
            end.Dispose();
        }

        private void Stop()
        {
            try
            {
                source.Cancel();
            }
            catch (AggregateException error)
            {
                Dispatcher.Report("a callback at the end of a term has failed", null, error);
            }
        }
    }
}
