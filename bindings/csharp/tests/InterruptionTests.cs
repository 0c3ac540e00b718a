using System;
using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>
    /// Tests programs that interrupt, cancel, fail or close in the midst of anything.
    /// </summary>
    public sealed class InterruptionTests : Fixture
    {
        public void SecondDisposeWaitsForTheHandlerThatMadeTheFirst()
        {
            Node node = Open();
            ManualResetEvent disposed = new ManualResetEvent(false),
                goOn = new ManualResetEvent(false);
            bool left = false;
            node.Changed += (sender, change) =>
            {
                node.Dispose();
                disposed.Set();
                Wait(goOn, "it may go on");
                Volatile.Write(ref left, true);
            };
            node.Set("key", 1);
            Wait(disposed, "the handler has disposed of the node");
            Task second = Task.Run(() =>
            {
                node.Dispose();
                Check.True(Volatile.Read(ref left), "the handler has ended");
            });
            Check.True(!second.Wait(50), "the second call waits");
            goOn.Set();
            Check.True(second.Wait(Patience), "the second call ends");
        }

        public void HandlerMayWaitForAnAsynchronousClose()
        {
            Node node = Open();
            ManualResetEvent closed = new ManualResetEvent(false);
            node.Changed += (sender, change) =>
            {
                node.CloseAsync().Wait();
                closed.Set();
            };
            node.Set("key", 1);
            Wait(closed, "it is closed");
        }

        public void InterruptedDisposeLetsLaterOnesEnd()
        {
            // The departure waits for the handler first, and that wait cannot be interrupted.
            Node node = Open(new NodeSettings { ["leave_timeout"] = "100ms" });
            ManualResetEvent entered = new ManualResetEvent(false),
                goOn = new ManualResetEvent(false);
            node.Changed += (sender, change) =>
            {
                entered.Set();
                Wait(goOn, "it may go on");
            };
            node.Set("key", 1);
            Wait(entered, "the handler is called");
            bool interrupted = false;
            Thread first = new Thread(() =>
            {
                try
                {
                    node.Dispose();
                }
                catch (ThreadInterruptedException)
                {
                    interrupted = true;
                }
            });
            first.Start();
            Until("it waits", () => node.IsDisposed
                && (first.ThreadState & ThreadState.WaitSleepJoin) != 0);
            first.Interrupt();
            Check.True(first.Join(Patience), "it is interrupted");
            Check.True(interrupted, "it throws");
            goOn.Set();
            Check.True(Task.Run((Action)node.Dispose).Wait(Patience), "a later call ends");
            Check.Throws<ObjectDisposedException>(() => node.Get("key"));
        }

        public void InterruptEndsWaitsAndLosesNothing()
        {
            Node node = Open();
            Changes changes = node.Changes(new ChangeFilter { Key = "key" });
            foreach (Action wait in new Action[]
                { () => changes.Take(), () => changes.Next(), () => node.WaitForMembers(9) })
            {
                Exception error = null;
                Thread thread = new Thread(() =>
                {
                    try
                    {
                        wait();
                    }
                    catch (Exception caught)
                    {
                        error = caught;
                    }
                });
                thread.Start();
                thread.Interrupt();
                Check.True(thread.Join(Patience), "the wait ends");
                Check.True(error is ThreadInterruptedException, "it was interrupted: " + error);
            }
            node.Set("key", 1);
            Check.Equal(1L, changes.Next().Value);
        }

        public void NegativeTimeoutsDoNotWait()
        {
            Node node = Open();
            TimeSpan passed = TimeSpan.FromSeconds(-5);
            Check.Throws<GossipTimeoutException>(() => node.WaitForMembers(9, passed));
            Check.Throws<GossipTimeoutException>(
                () => node.WaitForMembersAsync(9, passed).GetAwaiter().GetResult());
            Check.Equal(0, node.Changes().Take(passed).Count);
        }

        public async Task WaitsForChangesEndWithTheNode()
        {
            Node seed = Open(), leaves = Open(seed);
            ChangeFilter never = new ChangeFilter { Key = "never" };
            Changes changes = leaves.Changes(never);
            Task<IReadOnlyList<Change>> waiting = changes.TakeAsync();
            Check.True(leaves.Leave(), "it leaves");
            await InTime(waiting);
            Check.True(changes.Ended && changes.IsOver(), "it has ended");

            Node fails = Open(new NodeSettings { Id = "same" }, seed);
            fails.WaitForMembers(2, Patience);
            changes = fails.Changes(never);
            waiting = changes.TakeAsync();
            Open(new NodeSettings { Id = "same" }, seed);
            GossipException error = await Check.ThrowsAsync<GossipException>(waiting);
            Check.Equal(GossipStatus.Failed, error.Status);
            Check.Contains("taken over", error.Message);
            Check.Throws<GossipException>(() => changes.Take());
        }

        public async Task CancellationsLeaveNoWaitBehind()
        {
            Node node = Open();
            Changes changes = node.Changes(new ChangeFilter { Key = "never" });
            for (int attempt = 0; attempt < 5000; attempt++)
            {
                using (CancellationTokenSource source = new CancellationTokenSource())
                {
                    // The cancellation meets the beginning of the wait.
                    Task cancelling = Task.Run((Action)source.Cancel);
                    try
                    {
                        await changes.TakeAsync(source.Token);
                    }
                    catch (OperationCanceledException)
                    {
                    }
                    await cancelling;
                }
            }
            Type waiter = typeof(Node).Assembly.GetType("ClusterGossip.Interop.QueueWaiter");
            ICollection waits = (ICollection)waiter
                .GetField("Waitings", BindingFlags.Static | BindingFlags.NonPublic).GetValue(null);
            Check.Equal(0, waits.Count, "waits that nobody awaits");
        }

        public void HandlersHaveAContextOfTheirOwn()
        {
            // In its own process, because the first subscription starts the thread.
            Check.Equal("- -", new Child("context", null).End().Trim());
        }

        public void CombinedHandlersAreRemovedOneByOne()
        {
            Node node = Open();
            ConcurrentQueue<string> called = new ConcurrentQueue<string>();
            EventHandler<Change> first = (sender, change) => called.Enqueue("first");
            EventHandler<Change> second = (sender, change) => called.Enqueue("second");
            node.Changed += first + second;
            node.Changed -= first;
            node.Set("key", 1);
            Until("the second is called", () => called.Contains("second"));
            node.Changed += first;
            node.Changed -= second + first;
            using (ManualResetEventSlim passed = new ManualResetEventSlim())
            {
                node.Subscribe(change => passed.Set());
                node.Set("key", 2);
                Wait(passed.WaitHandle, "the other handler is called");
            }
            Check.Equal(new[] { "second" }, called);
        }

        public void DisposeWithManyHandlersIsQuick()
        {
            Node node = Open();
            Subscription[] all = Enumerable.Range(0, 20000)
                .Select(number => node.Subscribe(new ChangeFilter { Key = "never" }, _ => { }))
                .ToArray();
            node.Dispose();
            Check.True(all.All(each => !each.IsActive), "all have ended");
        }

        public void AsynchronousHandlersNeedNoDescriptor()
        {
            Check.Equal("called\n", new Child("no-descriptors", null).End());
        }

        public void ThreadsThatCannotStartAreAnErrorAndTheNextTryWorks()
        {
            Check.Equal("called\n", new Child("no-threads", null).End());
        }

        public void HandlerThatFailsWithoutDescriptorsEndsNothing()
        {
            Child child = new Child("no-descriptors-to-report", null);
            Check.Equal(0, child.End(out string output), child.Errors);
            Check.Equal("called\n", output);
        }

        public void LackOfMemoryCostsAtMostOneChange()
        {
            Dictionary<string, string> limit = new Dictionary<string, string>
            {
                { "MONO_GC_PARAMS", "max-heap-size=160m" },
                { "DOTNET_GCHeapHardLimit", "A000000" },
            };
            string output;
            Child child;
            do
            {
                child = new Child("no-memory", limit);
                child.End(out output);
            }
            // .NET itself ends a program if its own threads find no memory.
            while (child.Errors == "Out of memory.");
            Check.Equal("all\nlast\n", output + child.Errors);
        }

        public void LackOfNativeMemoryLosesNoChange()
        {
            // If the limit refuses a block, glibc tries the arena of another thread. That arena
            // has reserved 64 MiB already, so the limit does not hold there.
            Dictionary<string, string> oneArena =
                new Dictionary<string, string> { { "MALLOC_ARENA_MAX", "1" } };
            Check.Equal("1\n", new Child("no-native-memory", oneArena).End());
        }
    }
}
