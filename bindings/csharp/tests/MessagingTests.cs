using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Tests direct messages and requests.</summary>
    public sealed class MessagingTests : Fixture
    {
        public void MessagesReachTheSelectedListeners()
        {
            Node a = Open(), b = Open(a);
            ConcurrentQueue<object> atB = new ConcurrentQueue<object>();
            using Changes atA = a.Listen("t");
            b.OnMessage("t", message => atB.Enqueue(message.Value), noSelf: true);
            Announce(a, b);
            b.Send("t", "from b");
            Check.Equal(b.Id, atA.Next().Member);
            Check.Equal(1, a.Send("t", 7, to: b.Id));
            Check.Equal(1, a.Send("t", 0.5, noSelf: true));
            Check.Equal(2, a.Send("t", "all"));
            Check.Equal("all", atA.Next().As<string>());
            Until("b has all", () => atB.Count == 3);
            Check.Equal(new object[] { 7L, 0.5, "all" }, atB.ToArray());
            Check.Equal(1, a.Send("t", "any", anyOne: true));
            Check.Throws<GossipNotFoundException>(() => a.Send("t", 1, to: "nobody"));
        }

        public void KeyReachesItsOwnerAndThenTheNextOne()
        {
            Node a = Open(), b = Open(a);
            a.OnRequest("t", request => request.Value);
            using Changes atB = b.Listen("t", replies: true);
            Announce(a, b);
            Until("both own keys", () => a.Owners("", 2).Count == 2);
            string key = Enumerable.Range(0, 100).Select(n => "é" + n).First(it => !a.Owns(it));
            Check.Equal(1, a.SendByKey("t", key, "message"));
            Check.Equal("message", atB.Next().As<string>());
            Task<Entry> asked = a.RequestByKeyAsync("t", key, "request", timeout: Patience);
            atB.Dispose();
            Check.Equal((a.Id, "request"), (Result(asked).Member, Result(asked).As<string>()));
            Check.Throws<ArgumentNullException>(() => a.SendByKey("t", null, 1));
        }

        public void RequestThatExpiresWithinBatchIsSkipped()
        {
            Node node = Open();
            using Changes requests = node.Listen("t", replies: true);
            node.Send("t", "first");
            Task<Entry> asked = node.RequestAsync("t", "expired",
                timeout: TimeSpan.FromMilliseconds(100));
            node.Send("t", "last");
            Check.Equal("first", requests.Next().As<string>());
            Check.Throws<GossipTimeoutException>(() => Result(asked));
            Check.Equal("last", requests.Next().As<string>());
        }

        public void SlowListenerGetsGap()
        {
            Node a = Open(), b = Open(new NodeSettings { MaxMessageBuffer = 8 << 20 }, a);
            using Changes messages = b.Listen("t");
            Announce(a, b);
            a.WaitSendRoom(1 << 20, Patience);
            for (int count = 0; count < 9; count++)
            {
                a.Send("t", new byte[1 << 20]);
            }
            a.WaitDelivered(Patience);
            Check.Equal(b.Id, string.Join(",", a.ListenersWithGrace("t")));
            a.WaitSent(Patience);
            Check.Equal(true, messages.Next().Gap);
        }

        public void RequestsReportRepliesFailuresAndSilence()
        {
            Node a = Open(), b = Open(a);
            int failures = 0;
            a.HandlerFailed += (sender, failure) => failures++;
            a.OnRequest("t", request => 8 / request.As<int>());
            a.OnRequest("task", request => Task.Run(() => "later"));
            using Changes requests = b.Listen("t", replies: true);
            Announce(a, b);
            Check.Equal("later", Result(a.RequestAsync("task", 0, timeout: Patience)).Value);
            Check.Equal(GossipStatus.RequestFailed, Check.Throws<GossipException>(
                () => Result(b.RequestAsync("t", 0, noSelf: true, timeout: Patience))).Status);

            Task<IReadOnlyList<Reply>> everyone = a.RequestAllAsync("t", 4, timeout: Patience);
            Change asked = requests.Next();
            Check.Equal((true, false), (b.ReplyError(asked, "busy"), b.Reply(asked, 1)));
            Dictionary<string, Reply> got = Result(everyone).ToDictionary(each => each.Member);
            Check.Equal((2, 1), (got[a.Id].Entry.As<int>(), failures));
            Check.Equal((ReplyStatus.Failed, "busy"), (got[b.Id].Status, got[b.Id].Reason));

            Check.Equal("timeout", Check.Throws<ArgumentOutOfRangeException>(
                () => Result(a.RequestAsync("t", 1, timeout: Timeout.InfiniteTimeSpan))).ParamName);
            TimeSpan brief = TimeSpan.FromMilliseconds(20);
            Check.Throws<GossipTimeoutException>(
                () => Result(a.RequestAsync("t", 1, b.Id, timeout: brief)));
            Check.Equal(ReplyStatus.Silent,
                Result(a.RequestAllAsync("t", 1, true, brief)).Single().Status);
            using CancellationTokenSource stop = new CancellationTokenSource(brief);
            Check.Throws<OperationCanceledException>(
                () => Result(a.RequestAsync("t", 1, b.Id, false, Patience, stop.Token)));
        }

        private static T Result<T>(Task<T> task) => task.GetAwaiter().GetResult();

        private static void Announce(Node a, Node b)
        {
            a.WaitListening(Patience);
            b.WaitListening(Patience);
            Until("listeners are known", () => a.Listeners("t").SequenceEqual(b.Listeners("t")));
        }
    }
}
