using System.Collections.Concurrent;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Tests which handlers wait for each other, and when their threads end.</summary>
    public sealed class HandlerThreadTests : Fixture
    {
        public void BlockedHandlerDelaysNoOtherAndGetsTheLatestValue()
        {
            Node node = Open(), other = Open();
            ManualResetEvent goOn = new ManualResetEvent(false);
            ConcurrentQueue<Change> slow = new ConcurrentQueue<Change>();
            long own = 0, others = 0;
            node.Changed += (sender, change) =>
            {
                slow.Enqueue(change);
                Wait(goOn, "it may go on");
            };
            node.Changed += (sender, change) => Volatile.Write(ref own, change.As<long>());
            other.Changed += (sender, change) => Volatile.Write(ref others, change.As<long>());
            node.Set("key", 0);
            Until("the handler blocks", () => slow.Count == 1);
            for (int number = 1; number <= 3; number++)
            {
                node.Set("key", number);
                other.Set("key", number);
                Until("the others are called",
                    () => Volatile.Read(ref own) == number && Volatile.Read(ref others) == number);
            }
            other.Dispose();
            goOn.Set();
            Until("it is called again", () => slow.Count == 2);
            Check.Equal(3L, slow.Last().Value);
            Check.Equal(3UL, slow.Last().Conflated);
        }

        public void RunningChangeHandlerCanUseTheNodeDuringDispose()
        {
            Node node = Open();
            using ManualResetEvent started = new ManualResetEvent(false);
            int members = 0;
            node.Subscribe(new ChangeFilter { Key = "key" }, change =>
            {
                started.Set();
                Thread.Sleep(300);
                node.Share("last", 1);
                members = node.Members().Count;
            });
            node.Set("key", 1);
            Wait(started, "the handler runs");
            node.Dispose();
            Check.Equal(1, members);
        }

        public void ThreadsAreLimitedAndEndWithTheirSubscriptions()
        {
            Node node = Open();
            for (int round = 0; round < 2; round++)
            {
                ConcurrentQueue<Thread> threads = new ConcurrentQueue<Thread>();
                Subscription[] all = Enumerable.Range(0, 100).Select(
                    _ => node.Subscribe(change => threads.Enqueue(Thread.CurrentThread))).ToArray();
                node.Set("key", round);
                Until("all are called", () => threads.Count == all.Length);
                Check.Equal(64 + 1, threads.Distinct().Count(), "threads");
                foreach (Subscription subscription in all)
                {
                    subscription.Dispose();
                }
                Check.True(threads.All(thread => thread.Join(Patience)), "all threads end");
            }
        }

        public void GroupKeepsItsThreadWhileAnEndedHandlerRuns()
        {
            Node node = Open();
            ChangeFilter filter = new ChangeFilter { HandlerGroup = this };
            ConcurrentQueue<Thread> threads = new ConcurrentQueue<Thread>();
            Subscription first = null;
            first = node.Subscribe(filter, change =>
            {
                threads.Enqueue(Thread.CurrentThread);
                first.Dispose();
                node.Subscribe(filter, next => threads.Enqueue(Thread.CurrentThread));
                node.Set("key", 2);
            });
            node.Set("key", 1);
            Until("both are called", () => threads.Count == 2);
            Check.Equal(1, threads.Distinct().Count(), "threads");
        }

        public void RunningHandlersMayEndEachOtherAndTheirNode() => EndEachOther(asynchronous: 0);

        public void HandlersOfBothKindsMayEndEachOther() => EndEachOther(asynchronous: 1);

        public void AsynchronousHandlersMayEndEachOther() => EndEachOther(asynchronous: 2);

        public void HandlerMayWaitForAComputedConsensus()
        {
            Node node = Open();
            BlockingCollection<object> agreed = new BlockingCollection<object>();
            using Consensus consensus =
                node.Consensus(new Agreement("key") { Part = entry => entry.Raw });
            node.Subscribe(new ChangeFilter { Key = "start" }, change =>
            {
                node.Set("key", "red");
                agreed.Add(consensus.Wait(Patience).Value);
            });
            node.Set("start", true);
            Check.True(agreed.TryTake(out object value, Patience), "the wait ends");
            Check.Equal("red", value);
        }

        private void EndEachOther(int asynchronous)
        {
            Node node = Open();
            Barrier running = new Barrier(2);
            CountdownEvent done = new CountdownEvent(2);
            Subscription[] both = null;
            void End(int other)
            {
                Check.True(running.SignalAndWait(Patience), "both run");
                both[other].Dispose();
                node.Dispose();
                done.Signal();
            }

            both = new[] { 1, 0 }.Select(other => other < asynchronous
                ? node.Subscribe(change => Task.Run(() => End(other)))
                : node.Subscribe(change => End(other))).ToArray();
            node.Set("key", 1);
            Check.True(done.Wait(Patience), "both end");
        }
    }
}
