using System;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Extensions.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the host's join call, and the host's start and shutdown.</summary>
    public sealed class JoinTests : JoinFixture
    {
        public void JoinReadsTheVariablesAndTheSectionOverridesThem()
        {
            string secret = Guid.NewGuid().ToString();
            Node peer = Open(new NodeSettings { Secret = secret });
            using var seeds = Variable("CLUSTER_GOSSIP_SEEDS", peer.Address);
            using var key = Variable("CLUSTER_GOSSIP_SECRET", secret);
            using var zone = Variable("CLUSTER_GOSSIP_ZONE", "variable");
            using IHost host = Worker("Zone=section");
            host.Start();
            Check.Equal(2, NodeOf(host).Members().Count);
            Check.Equal("section", NodeOf(host).Setting("zone"));
            Check.Equal(0, Problems());
        }

        public void EveryNodeReadsTheVariablesUnlessThatIsTurnedOff()
        {
            using var zone = Variable("CLUSTER_GOSSIP_ZONE", "variable");
            using IHost host = Build("", builder => builder.Services
                .AddClusterGossip(it => it.Bind = "127.0.0.1:0", "reads")
                .Configure<NodeSettings>("ignores", it => it.ReadEnvironment = false)
                .AddClusterGossip(it => it.Bind = "127.0.0.1:0", "ignores"));
            string ZoneOf(string name) =>
                host.Services.GetRequiredKeyedService<Node>(name).Setting("zone");
            Check.Equal("variable", NodeOf(host).Setting("zone"));
            Check.Equal("variable", ZoneOf("reads"));
            Check.Equal("", ZoneOf("ignores"));
        }

        public void IsolatedNodeIgnoresTheVariables()
        {
            using var missing = Variable("CLUSTER_GOSSIP_SECRET_FILE", "no such file");
            using IHost host = Worker("Isolated=true");
            host.Start();
            Check.True(NodeOf(host).IsSynced, "it is synced");
        }

        public async Task HealthChecksAreAddedOnce()
        {
            using IHost plain = Worker("");
            using IHost twice = Worker("", it => it.AddHealthChecks().AddClusterGossip());
            foreach (IHost host in new[] { plain, twice })
            {
                HealthReport report =
                    await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
                Check.Equal("cluster-gossip-live cluster-gossip-ready",
                    string.Join(' ', report.Entries.Keys.Order()));
            }
        }

        [Slow]
        public void StartFailsWithoutTheClusterUnlessSyncTimeoutIsSet()
        {
            Node stranger = Open(new NodeSettings { Cluster = "other" });
            using IHost patient = Worker($"Seeds={stranger.Address} SyncTimeout=100ms");
            patient.Start();
            AwaitLine("NotSynced");
            using IHost host = Worker($"Seeds={stranger.Address}");
            Check.Contains(stranger.Address,
                Check.Throws<GossipTimeoutException>(host.Start).Message);
        }

        public void WarmUpIsImpliedUnlessItIsTurnedOff()
        {
            using IHost host = Worker("");
            Check.Equal("0", NodeOf(host).Setting("weight"));
            host.Start();
            Check.Equal("1", NodeOf(host).Setting("weight"));
            using IHost cold = Worker("WarmUp=false");
            Check.Equal("1", NodeOf(cold).Setting("weight"));
        }

        public async Task RetryAndLifecycleMethodsAreImplied()
        {
            using IHost host = Worker("Isolated=true", it => it.AddLeaderService<Failing>("job"));
            await host.StartAsync();
            AwaitLine("LeaderServiceFailed", nameof(Failing));
            Until("it starts again", () => Steps.Count(step => step == "starting") > 1);
            await InTime(host.StopAsync());
        }

        public async Task RetryAndLifecycleMethodsCanBeTurnedOff()
        {
            using IHost host = Worker("Isolated=true", it => it.AddLeaderService<Failing>(
                "job", job => job.Retry = job.CallLifecycleMethods = false));
            await host.StartAsync();
            await InTime(host.WaitForShutdownAsync());
            Check.Equal("start", string.Join(' ', Steps));
        }

        public async Task LeaderJobsStopAtTheSignalWhileTheServerDrains()
        {
            Draining server = new();
            using IHost host = Worker("", it => AddLeader(it, server));
            await host.StartAsync();
            Task own = NodeOf(host).RunAsLeaderAsync("own", (_, token) =>
            {
                Steps.Enqueue("own job runs");
                return Task.Delay(Timeout.Infinite, token);
            });
            AwaitStep("own job runs");
            Task stop = await BeginStop(host, server);
            AwaitStep("last step");
            await InTime(own);
            NodeOf(host).Set("requests can still write", true);
            server.Done.SetResult();
            await InTime(stop);
            Check.True(!Logged.Any(line => line.Id.Name == "BackgroundServiceFaulted"), "no fault");
        }

        public async Task NodeLeavesInOrderAfterTheServerHasUsedAllTheTime()
        {
            Node peer = Open();
            using IHost host = Worker($"Seeds={peer.Address}", it => it
                .AddGossipService("web", "text").AddSingleton<IHostedService>(new Draining()));
            await host.StartAsync();
            Node node = NodeOf(host);
            await InTime(host.StopAsync(new CancellationToken(canceled: true)));
            Check.Equal(NodeState.Closed, node.State);
            Check.True(!Logged.Any(line => line.Id.Name == "StopTimedOut"), "it has had time");
            Until("it has left", () => StatusOf(peer, node.Id) == MemberStatus.Left);
        }

        public void JobsGetFiveSixthsOfTheShutdownTimeout()
        {
            TimeSpan? LeaveTimeout(string gossip, TimeSpan shutdown)
            {
                using IHost host = Worker(gossip, services =>
                    services.Configure<HostOptions>(it => it.ShutdownTimeout = shutdown));
                const string Name = "leave_timeout";
                return new NodeSettings { [Name] = NodeOf(host).Setting(Name) }.LeaveTimeout;
            }
            TimeSpan second = TimeSpan.FromSeconds(1);
            Check.Equal(100 * second, LeaveTimeout("", 120 * second));
            Check.Equal(5 * second, LeaveTimeout("Isolated=true", 6 * second));
            Check.Equal(600 * second, LeaveTimeout("", Timeout.InfiniteTimeSpan));
            Check.Equal(7 * second, LeaveTimeout("LeaveTimeout=7s", 120 * second));
            // Without an explicit leave_timeout, the core gives a job 25 s.
            Check.Equal(second, LeaveTimeout("", 30 * second));
        }

        public void WarningsGoToStandardErrorWithoutALogger()
        {
            Node stranger = Open(new NodeSettings { Cluster = "other" });
            using StandardError error = new();
            using IHost host = Build($"'Seeds': '{stranger.Address}', 'SyncTimeout': '100ms'",
                it => it.Services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance));
            host.Start();
            Check.Contains(stranger.Address, error.Text);
        }

        [SuppressMessage("Performance", "CA1822", Justification = "Tests are instance methods.")]
        public void PackageDoesNotReferenceAspNetCoreOrTheHost()
        {
            string project = File.ReadAllText(Path.Combine(Root, "bindings", "csharp",
                "ClusterGossip.Extensions.Hosting", "ClusterGossip.Extensions.Hosting.csproj"));
            string[] used = typeof(IScheduledJob).Assembly.GetReferencedAssemblies()
                .Select(each => each.Name)
                .Where(name => name.StartsWith("Microsoft.", StringComparison.Ordinal)).ToArray();
            // The declared packages depend on these.
            bool IsTransitive(string name) => name == "Microsoft.Extensions.Primitives"
                || (name.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal)
                    && name.EndsWith(".Abstractions", StringComparison.Ordinal));
            Check.Equal(Array.Empty<string>(), used.Where(name =>
                !IsTransitive(name) && !project.Contains($"Package Include=\"{name}\"")));
        }

        private static void AddLeader(IServiceCollection services, Draining server) =>
            services.AddLeaderService<Leader>("job").AddSingleton<IHostedService>(server);

        private async Task<Task> BeginStop(IHost host, Draining server)
        {
            AwaitStep("leads");
            // Without a limit, only the signal can stop a job while the server drains.
            host.Services.GetRequiredService<IOptions<HostOptions>>()
                .Value.ShutdownTimeout = Timeout.InfiniteTimeSpan;
            Task stop = host.StopAsync();
            await InTime(server.Began.Task);
            return stop;
        }

        private int Problems() => Logged.Count(line => line.Id.Name == "ConfigurationProblem");

        private sealed class Leader : BackgroundService
        {
            private readonly ConcurrentQueue<string> steps;

            public Leader(ConcurrentQueue<string> steps) => this.steps = steps;

            protected override async Task ExecuteAsync(CancellationToken stoppingToken)
            {
                steps.Enqueue("leads");
                await Task.WhenAny(Task.Delay(Timeout.Infinite, stoppingToken));
                steps.Enqueue("last step");
            }
        }

        private sealed record Failing(ConcurrentQueue<string> Steps) : IHostedLifecycleService
        {
            Task IHostedLifecycleService.StartingAsync(CancellationToken cancellationToken)
            {
                Steps.Enqueue("starting");
                return Task.CompletedTask;
            }

            Task IHostedService.StartAsync(CancellationToken cancellationToken)
            {
                Steps.Enqueue("start");
                throw new IOException("the database is down");
            }

            Task IHostedLifecycleService.StartedAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            Task IHostedLifecycleService.StoppingAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            Task IHostedService.StopAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;

            Task IHostedLifecycleService.StoppedAsync(CancellationToken cancellationToken) =>
                Task.CompletedTask;
        }
    }
}
