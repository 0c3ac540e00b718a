using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Extensions.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Tests AddScheduledJob.</summary>
    public sealed class ScheduledJobTests : JoinFixture
    {
        private readonly ConcurrentQueue<ScheduledRun> runs = new();
        private Func<CancellationToken, Task> work = _ => Task.CompletedTask;

        public async Task EachRunHasItsOwnScopeAndAFailureIsLogged()
        {
            work = _ => runs.Count == 1 ? throw new IOException("refused") : Task.CompletedTask;
            using IHost host = Worker("Isolated=true", services => AddJob(services));
            await host.StartAsync();
            AwaitLine("ScheduledJobFailed", nameof(Job));
            Until("it runs again", () => Steps.Count >= 4);
            Check.Equal("run disposed run disposed", string.Join(' ', Steps.Take(4)));
            Check.True(runs.All(run => run.Term > 0 && run.Slot.Millisecond == 0), "slot and term");
            await InTime(host.StopAsync());
        }

        public async Task TimeoutCancelsARun()
        {
            work = token => Task.Delay(Timeout.Infinite, token);
            using IHost host = Worker("Isolated=true",
                services => AddJob(services, job => job.Timeout = TimeSpan.FromSeconds(1)));
            await host.StartAsync();
            AwaitStep("disposed");
            await InTime(host.StopAsync());
        }

        public async Task RunningSlotFinishesBeforeEarlierServicesStop()
        {
            Draining database = new(), server = new();
            TaskCompletionSource finish = new();
            work = async token =>
            {
                await finish.Task.WaitAsync(token);
                Steps.Enqueue(database.Began.Task.IsCompleted ? "too late" : "finished");
            };
            using IHost host = Worker("Isolated=true", services =>
                AddJob(services.AddSingleton<IHostedService>(database))
                    .AddSingleton<IHostedService>(server));
            await host.StartAsync();
            AwaitStep("run");
            server.Done.SetResult();
            database.Done.SetResult();
            Task stop = host.StopAsync();
            await InTime(server.Began.Task);
            // Gives a host that does not wait for the slot the time to stop the database.
            await Task.WhenAny(database.Began.Task, Task.Delay(500));
            finish.SetResult();
            await InTime(stop);
            Check.Equal("run finished disposed", string.Join(' ', Steps));
        }

        public async Task SlotThatOutlastsItsTimeIsCanceled()
        {
            work = token => Task.Delay(Timeout.Infinite, token);
            using IHost host = Worker("Isolated=true", services => AddJob(services)
                .Configure<HostOptions>(it => it.ShutdownTimeout = TimeSpan.FromSeconds(1.2)));
            await host.StartAsync();
            AwaitStep("run");
            await InTime(host.StopAsync());
            AwaitStep("disposed");
            Until("the warning has the time", () =>
                Logged.Any(line => line.Text.Contains("did not stop within leave_timeout (1 s)")));
        }

        public void InvalidExpressionFailsTheStart()
        {
            using IHost host = Worker("Isolated=true",
                services => services.AddScheduledJob<Job>("report", "0 25 * * *"));
            Check.Contains("hour", Check.Throws<GossipException>(host.Start).Message);
        }

        public async Task FakeOrDisabledNodeRunsNoJob()
        {
            // Opening the real node would fail with this setting.
            using IHost faked = Worker("Weight=heavy", services => AddJob(services)
                .AddSingleton(DispatchProxy.Create<INode, InjectionTests.Unused>()));
            using IHost disabled = Worker("Enabled=false", services => AddJob(services));
            foreach (IHost host in new[] { faked, disabled })
            {
                Logged.Clear();
                await host.StartAsync();
                AwaitLine("NotStarted", nameof(Job));
                await InTime(host.StopAsync());
            }
        }

        private IServiceCollection AddJob(
            IServiceCollection services, Action<GossipScheduleOptions> configure = null) =>
            services.AddSingleton(this).AddScheduledJob<Job>("report", "1s", configure);

        private sealed record Job(ScheduledJobTests Test) : IScheduledJob, IDisposable
        {
            public Task RunAsync(ScheduledRun run, CancellationToken cancellationToken)
            {
                Test.runs.Enqueue(run);
                Test.Steps.Enqueue("run");
                return Test.work(cancellationToken);
            }

            public void Dispose() => Test.Steps.Enqueue("disposed");
        }
    }
}
