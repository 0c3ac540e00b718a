using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the loop of a leader job, and each way in which it ends.</summary>
    public sealed class LeaderJobTests : Fixture
    {
        // Elects at once, and loses no lease on a busy machine.
        private static LeaderJobOptions Steady =>
            new LeaderJobOptions { Quorum = 0, Lease = TimeSpan.FromSeconds(60) };

        public async Task LoneNodeLeadsWithTheAutomaticQuorum()
        {
            LeaderJobOptions options = new LeaderJobOptions { Lease = TimeSpan.FromSeconds(1) };
            Check.True(await Open().RunIfElectedAsync("job", Nothing, options, Patience), "it ran");
        }

        public async Task JobWithoutRetryCampaignsAgainUntilItFailsAsTheLeader()
        {
            Node node = Open();
            LeaderJobOptions options = Steady;
            options.Retry = false;
            int runs = 0;
            await Check.ThrowsAsync<FormatException>(InTime(node.RunAsLeaderAsync("job",
                (lead, token) => ++runs < 3 ? Task.CompletedTask : throw new FormatException(),
                options)));
            Check.Equal(3, runs);
            Check.Equal(null, node.Leader("job"));
        }

        public async Task FailuresAreCountedAndOnlyARepeatingJobIsRetried()
        {
            Node node = Open();
            LeaderJobOptions options = Steady;
            using CancellationTokenSource cancel = new CancellationTokenSource();
            int runs = 0;
            Task Work(Leadership lead, CancellationToken token)
            {
                if (++runs < 3)
                {
                    throw new FormatException();
                }
                cancel.Cancel();
                return Task.CompletedTask;
            }
            await Check.ThrowsAsync<FormatException>(node.RunIfElectedAsync("job", Work, options));
            await Check.ThrowsAsync<OperationCanceledException>(
                InTime(node.RunAsLeaderAsync("job", Work, options, cancel.Token)));
            Check.True(runs == 3 && node.Metrics()["job_failures"] == 2, "two runs have failed");
        }

        public async Task CallersTokenStopsTheWorkBeforeTheLeaseIsReleased()
        {
            Node node = Open();
            using CancellationTokenSource cancel = new CancellationTokenSource();
            TimeSpan leftInCleanup = TimeSpan.Zero;
            async Task Work(Leadership lead, CancellationToken token)
            {
                cancel.Cancel();
                await Cancelled(token);
                await Task.Delay(50, CancellationToken.None);
                leftInCleanup = lead.TimeLeft;
            }
            await Check.ThrowsAsync<OperationCanceledException>(
                InTime(node.RunAsLeaderAsync("job", Work, Steady, cancel.Token)));
            Check.True(leftInCleanup > TimeSpan.Zero, "the lease outlasts the work");
            Check.Equal(null, node.Leader("job"));
        }

        public async Task JobSurvivesItsWatchdogAndEndsWithTheNode()
        {
            Node node = Open();
            LeaderJobOptions options = Steady;
            options.Retry = false;
            options.Watchdog = TimeSpan.FromMilliseconds(100);
            int runs = 0;
            async Task Work(Leadership lead, CancellationToken token)
            {
                lead.ReportProgress();
                await Cancelled(token);
                if (++runs == 1)
                {
                    throw new FormatException("query aborted");
                }
                node.Kill();
            }
            await InTime(node.RunAsLeaderAsync("job", Work, options));
            Check.Equal(2, runs);
        }

        public async Task LeavingWaitsForTheWorkAndEndsFollowers()
        {
            Func<Node, Task>[] ends = { node => node.LeaveAsync(), node => Task.Run(node.Dispose) };
            foreach (Func<Node, Task> end in ends)
            {
                Node node = Open();
                node.Reconfigure("leave_timeout", "30s");
                Task follower =
                    node.RunAsLeaderAsync("other", Nothing, new LeaderJobOptions { Quorum = 2 });
                async Task Work(Leadership lead, CancellationToken token)
                {
                    Task ending = end(node);
                    await Cancelled(token);
                    await Task.Delay(100, CancellationToken.None);
                    Check.True(!ending.IsCompleted, "the node waits for the work");
                }
                await InTime(Task.WhenAll(follower, node.RunAsLeaderAsync("job", Work, Steady)));
            }
        }

        public async Task TryAcquireSkipsBesideALeader()
        {
            Node[] nodes = Pair();
            using Leadership lead = nodes[0].Lead("job", 0, Steady.Lease, Patience);
            Until("the leader is known", () => nodes[1].IsSynced && nodes[1].Leader("job") != null);
            Check.Equal(false, await nodes[1].RunIfElectedAsync("job", Nothing, Steady, Patience));
        }

        public async Task LeaseRunsOutIfTheWorkOutlastsTheShutdown()
        {
            Node[] pair = Pair();
            Node[] nodes = { pair[0], pair[1], Open(pair[0]) };
            Task<Leadership>[] waits = Array.ConvertAll(nodes,
                node => node.LeadAsync("job", 2, TimeSpan.FromSeconds(1), Patience));
            Task<Leadership> won = await Task.WhenAny(waits);
            using Leadership first = await won;
            nodes[Array.IndexOf(waits, won)].Reconfigure("leave_timeout", "100ms");
            DateTime promised = DateTime.UtcNow + first.TimeLeft;
            nodes[Array.IndexOf(waits, won)].Dispose();
            using Leadership second = await await Task.WhenAny(waits.Where(wait => wait != won));
            Check.True(DateTime.UtcNow >= promised, "the leases do not overlap");
        }

        private static Task Nothing(Leadership lead, CancellationToken token) => Task.CompletedTask;

        private static Task<Task> Cancelled(CancellationToken token) =>
            Task.WhenAny(Task.Delay(Timeout.Infinite, token));
    }
}
