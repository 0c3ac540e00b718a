using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Tests that no form of handler loses its result or its exception.</summary>
    public sealed class AwaitedHandlerTests : Fixture
    {
        private readonly ConcurrentQueue<string> failures = new ConcurrentQueue<string>();
        private readonly Node node;

        public AwaitedHandlerTests()
        {
            node = Open();
            node.WaitSynced(Patience);
            node.HandlerFailed += (sender, failure) => failures.Enqueue(failure.Exception.Message);
        }

        private IMessages Messages => node;

        public void RequestHandlersAwaitTasks()
        {
            byte[] empty = Array.Empty<byte>();
            Replies(empty, node.OnRequest("t", _ => Task.Delay(1)));
            Replies(empty, node.OnRequest("t", async _ => await Task.Yield()));
            Replies(empty, node.OnRequest("t", _ => null));
            Replies(empty, Messages.OnRequest("t", async _ => await Task.Yield()));
            Replies(7L, node.OnRequest("t", async _ => await Task.FromResult(7)));
            Replies(7L, Messages.OnRequest("t", async _ => await Task.FromResult(7)));
            Replies(7L, Messages.OnRequest("t", _ => 7));
            // The overload to which an already compiled program is bound.
            node.OnRequest("t", new Func<Change, object>(_ => Fail("late")));
            Check.Contains("late", Check.Throws<GossipException>(() => Ask()).Message);
        }

        public void AsyncVoidHandlersFailWithoutEndingTheProcess()
        {
            ((ISharedValues)node).SubscribeShared("t", async _ => await Fail("a"));
            node.ViewShared("t", added: async _ => await Fail("b"));
            node.Changed += async (sender, change) => await Fail("c");
            node.OnFold("t", all => 0, async _ => await Fail("d"));
            AllFail("abcd");
        }

        public void TasksOfHandlersAreObserved()
        {
            node.SubscribeShared("t", _ => Fail("a"));
            node.SubscribeShared("t", async _ => await Fail("b"));
            node.OnMessage("t", async _ => await Fail("c"));
            node.Subscribe(async _ => await Fail("d"));
            node.OnMessage("t", _ => throw new IOException("e"));
            node.SubscribeShared("t", _ => throw new IOException("f"));
            Messages.OnMessage("t", _ => failures.Enqueue("g"));
            node.OnMessage("t", _ => Fail("h").GetAwaiter().GetResult());
            AllFail("abcdefgh");
        }

        public void TokenEndsASubscriptionToSharedValues()
        {
            using CancellationTokenSource stop = new CancellationTokenSource();
            Subscription subscription = node.SubscribeShared("t", _ => Fail("a"), stop.Token);
            stop.Cancel();
            Check.Equal(false, subscription.IsActive);
        }

        public void NullHandlersCompileAndAreRefused()
        {
            Check.Throws<ArgumentNullException>(() => node.OnRequest("t", null));
            Check.Throws<ArgumentNullException>(() => node.OnRequest<int>("t", null));
            Check.Throws<ArgumentNullException>(() => node.SubscribeShared("t", null));
        }
#if NET

        public void RequestHandlersAwaitValueTasks()
        {
            byte[] empty = Array.Empty<byte>();
            Replies(7L, node.OnRequest("t", _ => new ValueTask<int>(7)));
            Replies(7L, Messages.OnRequest("t", _ => new ValueTask<int>(7)));
            Replies(empty, node.OnRequest("t", _ => new ValueTask(Task.Delay(1))));
            Replies(empty, Messages.OnRequest("t", _ => new ValueTask(Task.Delay(1))));
            node.OnRequest("t", _ => new ValueTask<int>(7), noSelf: true);
            Check.Throws<GossipNotFoundException>(() => Ask());
        }

        public void ValueTasksOfHandlersAreObserved()
        {
            node.OnMessage("t", _ => new ValueTask(Fail("a")));
            node.OnMessage("t", _ => new ValueTask<int>(Fail("b")));
            Messages.OnMessage("t", _ => new ValueTask(Fail("c")));
            Messages.OnMessage("t", _ => new ValueTask<int>(Fail("d")));
            node.Subscribe(_ => new ValueTask(Fail("e")));
            node.Subscribe(_ => new ValueTask<int>(Fail("f")));
            node.Subscribe(new ChangeFilter(), _ => new ValueTask(Fail("g")));
            node.Subscribe(new ChangeFilter(), _ => new ValueTask<int>(Fail("h")));
            node.SubscribeShared("t", _ => new ValueTask(Fail("i")));
            node.SubscribeShared("t", _ => new ValueTask<int>(Fail("j")));
            AllFail("abcdefghij");
        }
#endif

        public void ThreadThatCatchesUpHasSeenAllEarlierMessages()
        {
            int handled = 0;
            Action<Change> handle = message => Check.Equal(handled++, message.As<int>());
            using Changes changes = node.Listen("t");
            Task loop = changes.HandleAllAsync(handle);
            for (int number = 0; number < 1000; number++)
            {
                node.Send("t", number);
                changes.HandleQueued(handle);
                Check.Equal(number + 1, handled);
            }
            node.Send("t", 1000);
            Until("the loop still runs", () => Volatile.Read(ref handled) == 1001);
            node.Dispose();
            Check.True(loop.Wait(Patience), "the loop ends with the node");
        }

        private static async Task<int> Fail(string name)
        {
            await Task.Yield();
            throw new IOException(name);
        }

        private object Ask() =>
            Messages.RequestAsync("t", 0, timeout: Patience).GetAwaiter().GetResult().Value;

        private void Replies(object expected, Subscription handler)
        {
            using (handler)
            {
                Check.Equal(expected, Ask());
            }
        }

        private void AllFail(string names)
        {
            node.Share("t", 1);
            node.Set("t", 1);
            node.Send("t", 1);
            Until("each handler has failed",
                () => string.Concat(failures.Distinct().OrderBy(name => name)) == names);
        }
    }
}
