using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.Tests
{
    /// <summary>Builds hosts that call <c>builder.AddClusterGossip(cluster)</c>.</summary>
    public abstract class JoinFixture : HostFixture
    {
        internal ConcurrentQueue<string> Steps { get; } = new();

        /// <summary>Sets an environment variable until the result is disposed of.</summary>
        internal static Subscription Variable(string name, string value)
        {
            Environment.SetEnvironmentVariable(name, value);
            return Subscription.Create(() => Environment.SetEnvironmentVariable(name, null));
        }

        /// <param name="gossip">Keys of the section, such as "Isolated=true Weight=2".</param>
        /// <param name="more">Adds services.</param>
        internal IHost Worker(string gossip, Action<IServiceCollection> more = null)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            Join(builder, gossip, more);
            return builder.Build();
        }

        internal WebApplication Web(string gossip, Action<IServiceCollection> more = null)
        {
            WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
            builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
            builder.Services.AddRoutingCore();
            Join(builder, gossip, more);
            return builder.Build();
        }

        internal void AwaitStep(string step) => Until(step, () => Steps.Contains(step));

        private void Join(
            IHostApplicationBuilder builder, string gossip, Action<IServiceCollection> more)
        {
            builder.Configuration.AddCommandLine($"Bind=127.0.0.1:0 {gossip}".Trim().Split(' ')
                .Select(setting => "--Gossip:" + setting).ToArray());
            builder.Logging.AddProvider(new Recorder(Logged, ""));
            builder.AddClusterGossip(ClusterName).Services.AddSingleton(Steps);
            more?.Invoke(builder.Services);
        }

        /// <summary>Like a web server with an open request, it stops when it is done.</summary>
        internal sealed class Draining : IHostedService
        {
            internal TaskCompletionSource Began { get; } =
                new(TaskCreationOptions.RunContinuationsAsynchronously);

            internal TaskCompletionSource Done { get; } =
                new(TaskCreationOptions.RunContinuationsAsynchronously);

            Task IHostedService.StartAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            Task IHostedService.StopAsync(CancellationToken cancellationToken)
            {
                Began.TrySetResult();
                return Task.WhenAny(Done.Task, Task.Delay(Timeout.Infinite, cancellationToken));
            }
        }
    }
}
