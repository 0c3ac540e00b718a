using System;
using System.IO;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>The services of ExitErrorTests, which end in various ways.</summary>
    internal static class FailingProgram
    {
        internal static Task RunAsync(string ending, string[] arguments) =>
            ending.StartsWith("host", StringComparison.Ordinal)
                ? RunHostAsync(ending, arguments[0], arguments[1])
                : RunNodeAsync(ending, arguments[0], arguments[1]);

        private static async Task RunNodeAsync(string ending, string cluster, string seed)
        {
            await using Node node = await Node.JoinAsync(cluster, Settings(new(), seed));
            node.RegisterService("web", "text");
            await node.WaitForMembersAsync(2);
            if (ending == "thread")
            {
                new Thread(Fail).Start();
                await Task.Delay(Timeout.Infinite);
            }
            else if (ending == "using")
            {
                await Task.Run(Fail);
            }
            Recover();
        }

        private static Task RunHostAsync(string ending, string cluster, string seed)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.AddClusterGossip(cluster, settings => Settings(settings, seed));
            builder.Services.AddGossipService("web", "text").AddSingleton<IHostedService>(
                services => new Worker(ending, services.GetService<IHostApplicationLifetime>()));
            return builder.Build().RunAsync();
        }

        private static NodeSettings Settings(NodeSettings settings, string seed)
        {
            (settings.Bind, settings.Seeds, settings.StateDir) =
                ("127.0.0.1:0", new[] { seed }, "off");
            settings.Id = "web";
            return settings;
        }

        private static void Fail() => throw new IOException("the disk is full");

        private static void Recover()
        {
            try
            {
                Fail();
            }
            catch (IOException)
            {
                // A handled exception is no reason for the exit.
            }
        }

        private sealed class Worker : BackgroundService, IHostedLifecycleService
        {
            private readonly string ending;
            private readonly IHostApplicationLifetime lifetime;

            internal Worker(string ending, IHostApplicationLifetime lifetime) =>
                (this.ending, this.lifetime) = (ending, lifetime);

            Task IHostedLifecycleService.StartingAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            Task IHostedLifecycleService.StartedAsync(CancellationToken cancellationToken) =>
                ending == "host-start" ? Task.Run(Fail, cancellationToken) : Task.CompletedTask;

            Task IHostedLifecycleService.StoppingAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            Task IHostedLifecycleService.StoppedAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            protected override async Task ExecuteAsync(CancellationToken stoppingToken)
            {
                // Delays the node's callback, so that the host's own stop reaches the node first.
                lifetime.ApplicationStopping.Register(() => Thread.Sleep(200));
                await Task.WhenAny(Task.Delay(Timeout.Infinite, lifetime.ApplicationStarted));
                (ending == "host-worker" ? (Action)Fail : Recover)();
                lifetime.StopApplication();
            }
        }
    }
}
