using System;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Tests whether a host opens its node, and when the node leaves.</summary>
    public sealed class HostLifeTests : HostFixture
    {
        public async Task StoppingHostIsNotReadyButItsNodeWrites()
        {
            using IHost host = Build("");
            await host.StartAsync();
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            Check.Equal(HealthStatus.Healthy, await Health(host, "live"));
            Check.Equal(HealthStatus.Unhealthy, await Health(host, "ready"));
            NodeOf(host).Set("last", true);
        }

        public async Task LeaveEarlyLeavesBeforeServicesStop()
        {
            Node observer = Open();
            using IHost host = Build($"'LeaveEarly': true, 'Seeds': '{observer.Address}'");
            await host.StartAsync();
            observer.WaitForMembers(2, Patience);
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            Until("it has left", () => StatusOf(observer, NodeOf(host).Id) == MemberStatus.Left);
            await host.StopAsync();
            Check.True(NodeOf(host).IsDisposed, "it is closed");
        }

        public async Task TimeoutEndsTheWaitForABlockedHandler()
        {
            using SemaphoreSlim entered = new SemaphoreSlim(0);
            TaskCompletionSource release = new TaskCompletionSource();
            using IHost host = Build("", builder => builder.Services.Configure<HostOptions>(
                options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(100)));
            await host.StartAsync();
            NodeOf(host).Subscribe(new ChangeFilter { Kinds = ChangeKind.EntryChanged }, _ =>
            {
                entered.Release();
                release.Task.Wait();
            });
            try
            {
                NodeOf(host).Set("block", true);
                await InTime(entered.WaitAsync());
                await InTime(Task.Run(() => host.StopAsync()));
                AwaitLine("StopTimedOut");
            }
            finally
            {
                release.SetResult();
            }
        }

        public async Task StopDuringTheWaitOfTheStartIsNoFailure()
        {
            Node other = Open(new NodeSettings { Cluster = ClusterName + "-other" });
            using IHost host = Build($"'SyncTimeout': '00:05:00', 'Seeds': '{other.Address}'");
            Task start = host.StartAsync();
            AwaitLine("runtime.Information");
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            await InTime(start);
            await host.StopAsync();
        }

        public async Task ServiceWithoutAHostClosesItsNode()
        {
            using ServiceProvider services = new ServiceCollection()
                .AddClusterGossip(settings => settings.Bind = "127.0.0.1:0")
                .AddClusterGossip(settings => settings.Cluster = ClusterName)
                .BuildServiceProvider();
            IHostedService only = services.GetServices<IHostedService>().Single();
            await only.StartAsync(default);
            Check.Equal(ClusterName, services.GetRequiredService<Node>().Setting("cluster"));
            await only.StopAsync(default);
            Check.True(services.GetRequiredService<Node>().IsDisposed, "it is closed");
        }

        public async Task FakeKeepsTheNodeClosedAndAnswersHealthChecks()
        {
            INode fake = DispatchProxy.Create<INode, Banned>();
            foreach (bool enabled in new[] { true, false })
            {
                // A node with this setting could not open.
                using IHost host = Build($"'GossipFanout': 0, 'Enabled': '{enabled}'",
                    builder => builder.Services.AddScoped(_ => fake));
                await host.StartAsync();
                Check.Equal(HealthStatus.Unhealthy, await Health(host, "live"));
                Check.Contains("register an IChangeSource", Check.Throws<InvalidOperationException>(
                    () => host.Services.GetService<IChangeSource>()).Message);
                await host.StopAsync();
            }
            AwaitLine("NotOpened", "another service replaces it");
        }

        public async Task SectionTurnsOffOnlyItsOwnNode()
        {
            using IHost host = Build("'GossipFanout': 0, 'Enabled': false", builder =>
            {
                builder.Configuration.AddCommandLine(
                    $"B:Bind=127.0.0.1:0 B:Cluster={ClusterName} C:Enabled=false".Split(' '));
                builder.Services.AddClusterGossip(builder.Configuration.GetSection("B"), "b");
                builder.Services.AddClusterGossip(builder.Configuration.GetSection("C"), "c");
            });
            await host.StartAsync();
            Check.Equal(HealthStatus.Healthy, await Health(host, "ready"));
            Check.Contains("Enabled is false",
                Check.Throws<InvalidOperationException>(() => NodeOf(host)).Message);
            Check.True(host.Services.GetRequiredKeyedService<Node>("b").IsSynced, "b runs");
            Check.Equal("b", AwaitLine("runtime.Information").Values["Node"]);
            AwaitLine("NotOpened", "c: ");
        }

        public async Task OptionsInCodeCountForAllNodes()
        {
            using IHost host = Build("'Enabled': true, 'GossipFanout': 0", builder => builder
                .Services.AddClusterGossip(settings => settings.GossipFanout = 0, "second")
                .Configure<GossipHostOptions>(options => options.Enabled = false));
            await host.StartAsync();
            Check.Equal(2, Logged.Count(line => line.Id.Name == "NotOpened"));
        }

        private static async Task<HealthStatus> Health(IHost host, string tag) =>
            (await host.Services.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(check => check.Tags.Contains(tag))).Status;

        /// <summary>A fake that has only a state.</summary>
        public class Banned : DispatchProxy
        {
            protected override object Invoke(MethodInfo targetMethod, object[] args) =>
                NodeState.Banned;
        }
    }
}
