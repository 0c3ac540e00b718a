using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the injectable interfaces, isolated nodes and leader services.</summary>
    public sealed class InjectionTests : HostFixture
    {
        private static readonly Type[] Interfaces =
            { typeof(ILeaderElection), typeof(IKeyOwners), typeof(ISharedValues) };

        private readonly ConcurrentQueue<string> steps = new();

        public void InterfacesResolveToTheirNode()
        {
            using IHost host = Build("", builder => builder.Services.AddClusterGossip(
                builder.Configuration.GetSection("Gossip"), "second"));
            Node second = host.Services.GetRequiredKeyedService<Node>("second");
            foreach (Type type in Interfaces)
            {
                Check.Equal(NodeOf(host), host.Services.GetRequiredService(type));
                Check.Equal(second, host.Services.GetRequiredKeyedService(type, "second"));
            }
        }

        public async Task FakeNodeKeepsTheHostOutOfTheCluster()
        {
            // Opening the real node would fail with this setting.
            using IHost host = Build("'Weight': 'heavy'", builder =>
                AddJob(builder.AddClusterGossipConfiguration("").Services)
                    .AddSingleton(DispatchProxy.Create<INode, Unused>()));
            await host.StartAsync();
            AwaitLine("NotStarted", nameof(Job));
            foreach (Type type in Interfaces)
            {
                Exception error = Check.Throws<AggregateException>(
                    Task.Run(() => host.Services.GetService(type)).Wait).InnerException;
                Check.Contains($"register an {type.Name}", error.Message);
            }
        }

        public async Task IsolatedNodeIgnoresTheConfiguredCluster()
        {
            Node production = Open();
            string file = Path.Combine(NewFolder(), "shared");
            using IHost host = Build($"'Isolated': true, 'Seeds': '{production.Address}', "
                + $"'SharedFile': '{file}', 'OwnersMin': 3, 'Tags': 'role=web'",
                builder => AddJob(builder.Services));
            await host.StartAsync();
            NodeOf(host).Share("flag", true);
            Check.True(NodeOf(host).Owns("key", tag: "role=web"), "it owns every key");
            Until("it leads", () => !steps.IsEmpty);
            await host.StopAsync();
            Check.Equal("disposed", steps.Last());
            Check.Equal(1, production.Members(departed: true).Count);
            Check.True(!File.Exists(file), "it writes no file");
        }

        public async Task LeaderServiceStopsBeforeEachRelease()
        {
            using IHost host = await StartWithFakeElection(1, 2);
            Until("both terms end", () => steps.Count == 8);
            Check.Equal("start 1, stop, disposed, released, start 2, stop, disposed, released",
                string.Join(", ", steps));
        }

        public async Task FailingLeaderServiceStopsTheHost()
        {
            using IHost host = await StartWithFakeElection(Job.FailingTerm);
            await InTime(host.WaitForShutdownAsync());
            AwaitLine("BackgroundServiceFaulted");
        }

        private IServiceCollection AddJob(IServiceCollection services) => services
            .AddSingleton(steps)
            .AddLeaderService<Job>("job", options => options.Lease = TimeSpan.FromSeconds(1));

        private async Task<IHost> StartWithFakeElection(params ulong[] terms)
        {
            IHost host = Build("'Enabled': false", builder => AddJob(builder.Services)
                .AddSingleton<ILeaderElection>(new FakeElection(terms, steps)));
            await host.StartAsync();
            return host;
        }

        /// <summary>A fake that must not be called.</summary>
        public class Unused : DispatchProxy
        {
            protected override object Invoke(MethodInfo targetMethod, object[] args) =>
                throw new NotSupportedException(targetMethod.Name);
        }

        private sealed record FakeTerm(ulong Term, TimeSpan TimeLeft = default) : ILeadership
        {
            void ILeadership.ReportProgress()
            {
            }
        }

        private sealed record FakeElection(ulong[] Terms, ConcurrentQueue<string> Steps)
            : ILeaderElection
        {
            async Task ILeaderElection.RunAsLeaderAsync(string name,
                Func<ILeadership, CancellationToken, Task> work, LeaderJobOptions options,
                CancellationToken cancellationToken)
            {
                foreach (ulong term in Terms)
                {
                    using CancellationTokenSource end = new();
                    Task running = work(new FakeTerm(term), end.Token);
                    Until("the job starts", () => Steps.Contains($"start {term}"));
                    await end.CancelAsync();
                    await running;
                    Steps.Enqueue("released");
                }
            }

            Task<bool> ILeaderElection.RunIfElectedAsync(string name,
                Func<ILeadership, CancellationToken, Task> work, LeaderJobOptions options,
                TimeSpan? timeout, CancellationToken cancellationToken) => Task.FromResult(false);

            GossipMember ILeaderElection.Leader(string name) => null;
        }

        private sealed class Job : BackgroundService
        {
            internal const ulong FailingTerm = 13;

            private readonly ILeadership lead;
            private readonly ConcurrentQueue<string> steps;

            public Job(ILeadership lead, ConcurrentQueue<string> steps) =>
                (this.lead, this.steps) = (lead, steps);

            public override void Dispose()
            {
                steps.Enqueue("disposed");
                base.Dispose();
            }

            protected override async Task ExecuteAsync(CancellationToken stoppingToken)
            {
                steps.Enqueue($"start {lead.Term}");
                await Task.WhenAny(Task.Delay(Timeout.Infinite, stoppingToken));
                await Task.Delay(100, CancellationToken.None);
                steps.Enqueue(lead.Term != FailingTerm ? "stop" : throw new IOException("failed"));
            }
        }
    }
}
