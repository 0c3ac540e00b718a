using System;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Counts the running calls of <see cref="IHost.StopAsync"/>.</summary>
    /// <remarks>
    /// If code such as WebApplicationFactory stops a host that is inside <c>Run</c>, <c>Run</c>
    /// stops the host a second time. ApplicationStopped fires when the faster call ends, while the
    /// services in the other call may still write. This must be the first hosted service, because
    /// the host stops its services in reverse order.
    /// </remarks>
    [SuppressMessage("Performance", "CA1822", Justification = "Members of an interface.")]
    internal sealed class StopTracker : IHostedLifecycleService
    {
        // Time for the thread pool to begin the call from Run. Nothing shows whether Run is in use.
        private static readonly TimeSpan SecondStopGrace = TimeSpan.FromMilliseconds(250);

        private readonly object changing = new object();
        private readonly IHostApplicationLifetime lifetime;
        private bool expectsSecondStop;
        private int running;

        internal StopTracker(IHostApplicationLifetime lifetime) => this.lifetime = lifetime;

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken)
        {
            lock (changing)
            {
                running++;
                // Run calls StopAsync only after ApplicationStopping has fired.
                expectsSecondStop = !lifetime.ApplicationStopping.IsCancellationRequested;
            }
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken)
        {
            lock (changing)
            {
                running--;
                Monitor.PulseAll(changing);
            }
            return Task.CompletedTask;
        }

        /// <summary>Blocks until no call runs, or until the shutdown timeout expires.</summary>
        internal void WaitForLastStop(CancellationToken timeout)
        {
            lock (changing)
            {
                while ((expectsSecondStop || running > 0) && !timeout.IsCancellationRequested)
                {
                    expectsSecondStop = false;
                    Monitor.Wait(changing, SecondStopGrace);
                }
            }
        }
    }
}
