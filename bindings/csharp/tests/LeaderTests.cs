using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the wait for a term, and each way in which its token ends.</summary>
    public sealed class LeaderTests : Fixture
    {
        private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(500);

        // So long that a busy machine does not end a term.
        private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

        public async Task NextLeaderHasAHigherTermAndTheFirstWasStoppedBefore()
        {
            Node[] nodes = Pair();
            using Leadership first = nodes[0].Lead("cron", 0, Long, Patience);
            Until("the other node knows the leader",
                () => nodes[1].IsSynced && nodes[1].Leader("cron")?.Id == nodes[0].Id);
            Check.Equal(null, nodes[1].Leader("other"));
            Task<Leadership> next = nodes[1].LeadAsync("cron", 0, Long, Patience);
            TimeSpan leftAtStop = TimeSpan.Zero;
            first.Token.Register(() => leftAtStop = first.TimeLeft);
            Check.True(!first.Token.IsCancellationRequested && !next.IsCompleted, "one leads");
            first.Dispose();
            Check.True(leftAtStop > TimeSpan.Zero, "the work was stopped within the term");
            Check.Equal(TimeSpan.Zero, first.TimeLeft);
            using Leadership second = await next;
            Check.True(second.Term > first.Term, "terms grow");
        }

        public async Task LossOfTheQuorumCancelsTheToken()
        {
            Node[] nodes = Pair();
            Task<Leadership>[] waits =
                Array.ConvertAll(nodes, node => node.LeadAsync("cron", 2, Short, Patience));
            Task<Leadership> won = await Task.WhenAny(waits);
            using Leadership lead = await won;
            // If the lease is lost already, the callback runs on this thread.
            Thread here = Thread.CurrentThread;
            TaskCompletionSource<bool> usesPool = new TaskCompletionSource<bool>(
                TaskCreationOptions.RunContinuationsAsynchronously);
            lead.Token.Register(() => usesPool.SetResult(
                Thread.CurrentThread != here && Thread.CurrentThread.IsThreadPoolThread));
            nodes[won == waits[0] ? 1 : 0].Kill();
            await InTime(usesPool.Task);
            Check.Equal(false, await usesPool.Task, "whether the token needs the thread pool");
            Check.Equal(TimeSpan.Zero, lead.TimeLeft);
        }

        public async Task LeavingCancelsTheTokenAndWaitsUntilTheTermIsDisposedOf()
        {
            Func<Node, Task>[] ends =
            {
                node => node.CloseAsync(),
                node => node.LeaveAsync(),
                node => Task.Run(() => node.Leave()),
            };
            foreach (Func<Node, Task> end in ends)
            {
                Node node = Open(new NodeSettings { LeaveTimeout = Long + Long });
                Leadership lead = await node.LeadAsync("cron", 0, Long, Patience);
                Task ending = end(node);
                Wait(lead.Token.WaitHandle, "the token is cancelled");
                await Task.Delay(100);
                Check.True(!ending.IsCompleted, "the node waits for the work");
                Check.Equal(node.Id, node.Leader("cron")?.Id, "the holder of the lease");
                Task again = node.LeadAsync("other");
                await InTime(Task.WhenAny(again));
                Check.True(again.IsFaulted, "a node that leaves does not stand again");
                lead.Dispose();
                await InTime(ending);
            }
        }

        public async Task NodeDoesNotWaitForTheTermOfTheThreadThatEndsIt()
        {
            Action<Node>[] ends =
                { node => node.Dispose(), node => node.Kill(), node => node.Leave() };
            foreach (Action<Node> end in ends)
            {
                Node node = Open(new NodeSettings { LeaveTimeout = Long + Long });
                await InTime(Task.Run(() =>
                {
                    using Leadership lead = node.Lead("cron", 0, Long, Patience);
                    end(node);
                    Wait(lead.Token.WaitHandle, "the token is cancelled");
                }));
            }
        }

        public void CallbackThatThrowsDoesNotKeepTheNodeFromResigning()
        {
            Node node = Open();
            Leadership lead = node.Lead("cron", 0, Long, Patience);
            lead.Token.Register(() => throw new InvalidOperationException("thrown by a test"));
            lead.Dispose();
            using Leadership next = node.Lead("cron", 0, Long, Patience);
            Check.True(next.Term > lead.Term, "terms grow");
            Check.Equal(TimeSpan.Zero, lead.TimeLeft);
        }

        public async Task WaitThatEndsWithdrawsTheCandidate()
        {
            Node node = Open();
            Check.Throws<GossipTimeoutException>(() => node.Lead("cron", 2, null, TimeSpan.Zero));
            await Check.ThrowsAsync<GossipTimeoutException>(
                node.LeadAsync("cron", 2, null, TimeSpan.FromMilliseconds(20)));
            using CancellationTokenSource cancel = new CancellationTokenSource();
            Task wait = node.LeadAsync("cron", 2, cancellationToken: cancel.Token);
            Check.Equal(GossipStatus.InvalidArgument,
                Check.Throws<GossipException>(() => node.Lead("cron", 2)).Status);
            cancel.Cancel();
            await Check.ThrowsAsync<OperationCanceledException>(wait);
            wait = node.LeadAsync("cron", 2);
            node.Dispose();
            await Check.ThrowsAsync<ObjectDisposedException>(InTime(wait));
        }

        public void BadInputIsExplained()
        {
            Node node = Open();
            string Wrong(Action call) => Check.Throws<ArgumentOutOfRangeException>(call).ParamName;
            string Refusal(Action call) => Check.Throws<GossipException>(call).Message;
            Check.Equal("quorum", Wrong(() => node.Lead("cron", -1)));
            Check.Equal("lease", Wrong(() => node.Lead("cron", lease: -Long)));
            Check.Equal("lease", Wrong(() => node.Lead("cron", lease: TimeSpan.MaxValue)));
            Check.Contains("lease", Refusal(() => node.Lead("cron", lease: Long + Long)));
            Check.Contains("242", Refusal(() => node.Lead("")));
            Check.Contains("242", Refusal(() => node.Leader("")));
            Check.Throws<ArgumentNullException>(() => node.Lead(null));
        }
    }
}
