using System;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>A node's endpoint of a service, from <see cref="Node.RegisterService"/>.</summary>
    public sealed class GossipServiceRegistration :
#if NET
        IAsyncDisposable,
#endif
        IDisposable
    {
        // Never disposed of, because it has no timer, and any thread may still cancel it.
        private readonly CancellationTokenSource stop = new CancellationTokenSource();
        private readonly Watch watch;
        private readonly Func<CancellationToken, Task<bool>>? check;
        private readonly Lazy<Task> closing;
        private Task? latestCheck;

        internal GossipServiceRegistration(Watch watch, Func<CancellationToken, Task<bool>>? check,
            CancellationToken leaving)
        {
            (this.watch, this.check) = (watch, check);
            closing = new Lazy<Task>(() => Background.Block(Withdraw));
            _ = Background.Loop("a service's health checks", () => ReportAsync(leaving));
        }

        private static string TooSlow =>
            FormattableString.Invariant(
                $"the check has not returned within {Constants.CheckTimeoutMs} ms");

        /// <summary>
        /// Withdraws the endpoint, and waits up to 1 s until clients have stopped using it. Close
        /// its server afterwards.
        /// </summary>
        public void Dispose() => CloseAsync().GetAwaiter().GetResult();

        /// <summary>Like <see cref="Dispose"/>, without blocking the caller's thread.</summary>
        public Task CloseAsync() => closing.Value;
#if NET

        /// <inheritdoc cref="CloseAsync"/>
        public ValueTask DisposeAsync() => new ValueTask(CloseAsync());
#endif

        private void Withdraw()
        {
            // A node that has ended has nothing to withdraw.
            _ = TryCalls.gossip_service_withdraw(watch.Id);
            watch.Dispose();
            stop.Cancel();
        }

        private async Task ReportAsync(CancellationToken leaving)
        {
            using CancellationTokenRegistration link = leaving.Register(stop.Cancel);
            while (!stop.IsCancellationRequested)
            {
                byte[] failure = Encoding.UTF8.GetBytes(await CheckAsync().ConfigureAwait(false));
                // Every error means that the endpoint is withdrawn for good.
                if (stop.IsCancellationRequested
                    || TryCalls.gossip_service_report(watch.Id, failure) != 0)
                {
                    break;
                }
                // WhenAny does not throw if the delay is canceled.
                await Task.WhenAny(Task.Delay(Constants.CheckIntervalMs, stop.Token))
                    .ConfigureAwait(false);
            }
            await CloseAsync().ConfigureAwait(false);
        }

        /// <summary>Returns the reason for a failure, or an empty string for a success.</summary>
        private async Task<string> CheckAsync()
        {
            if (check == null)
            {
                return string.Empty;
            }
            // A check may ignore its token, and further calls would pile up behind it.
            if (latestCheck?.IsCompleted == false)
            {
                return TooSlow;
            }
            // Never disposed of, because an abandoned check may still use the token.
            CancellationTokenSource cancel = new CancellationTokenSource();
            Task<string> running = Task.Run(() => FailureAsync(check, cancel.Token));
            latestCheck = running;
            Task timeout = Task.Delay(Constants.CheckTimeoutMs, stop.Token);
            if (await Task.WhenAny(running, timeout).ConfigureAwait(false) == running)
            {
                return await running.ConfigureAwait(false);
            }
            // Cancellation runs the check's callbacks, which may block or throw.
            _ = Background.Loop("the cancellation of a check", () => Task.Run(cancel.Cancel));
            return TooSlow;
        }

        private static async Task<string> FailureAsync(
            Func<CancellationToken, Task<bool>> check, CancellationToken token)
        {
            try
            {
                bool isHealthy = await check(token).ConfigureAwait(false);
                return isHealthy ? string.Empty : "the check returned false";
            }
            catch (Exception error)
            {
                return error.GetType().Name + ": " + error.Message;
            }
        }
    }
}
