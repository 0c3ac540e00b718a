using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

/// <summary>Situations in which calls are interrupted, fail or cannot succeed.</summary>
internal static partial class Guest
{
    /// <summary>Ends the program with a status that no situation expects.</summary>
    private static void Must(bool holds, [CallerLineNumber] int line = 0)
    {
        if (!holds)
        {
            Console.Error.WriteLine("Calls.cs:" + line);
            _exit(70);
        }
    }

    /// <summary>Returns the exception of a call, or null.</summary>
    private static T Caught<T>(Action call) where T : Exception
    {
        try
        {
            call();
            return null;
        }
        catch (T error)
        {
            return error;
        }
    }

    /// <summary>Opens a node, and waits until it has joined the seed.</summary>
    private static Node OpenBeside(Node seed, string id)
    {
        Node opened = Node.FromText($"{Another}\nid={id}\nseeds={seed.Address}");
        opened.WaitSynced();
        return opened;
    }

    /// <summary>Starts a thread whose first wait in the call is interrupted.</summary>
    private static Thread Interrupted(Action call)
    {
        Thread thread = new Thread(() => Caught<ThreadInterruptedException>(() =>
        {
            Thread.CurrentThread.Interrupt();
            call();
        }));
        thread.Start();
        return thread;
    }

    private static int ExpectCallback(Node at)
    {
        SemaphoreSlim called = new SemaphoreSlim(0);
        at.Subscribe(new ChangeFilter { Key = "later" }, change => called.Release());
        at.Set("later", 1);
        called.Wait();
        return 0;
    }

    private static int InterruptedRead()
    {
        using Changes changes = node.Changes(new ChangeFilter { Key = "k", Member = node.Id });
        for (int number = 0; number < 300; number++)
        {
            using CancellationTokenSource source = new CancellationTokenSource();
            var taking = changes.TakeAsync(source.Token);
            node.Set("k", number);
            Thread.SpinWait(number * 10);
            source.Cancel();
            int count = 0;
            Caught<OperationCanceledException>(() => count = taking.GetAwaiter().GetResult().Count);
            Must(count + changes.Take(TimeSpan.Zero).Count == 1);
        }
        return 0;
    }

    private static int Sockets() => new DirectoryInfo("/proc/self/fd").GetFileSystemInfos()
        .Count(file => file.LinkTarget?.StartsWith("socket:") == true);

    private static int InterruptedOpen()
    {
        node.Dispose();
        int before = Sockets();
        Node[] opened = new Node[20];
        Enumerable.Range(0, opened.Length)
            .Select(at => Interrupted(() => opened[at] = Node.FromText(Another)))
            .ToList().ForEach(thread => thread.Join());
        Array.ForEach(opened, each => each?.Dispose());
        SpinWait.SpinUntil(() => Sockets() <= before);
        return 0;
    }

    private static int InterruptedClose()
    {
        Node closing = Node.FromText(Another);
        Barrier handler = new Barrier(2);
        closing.Subscribe(new ChangeFilter { Key = "k" }, change =>
        {
            handler.SignalAndWait();
            handler.SignalAndWait();
        });
        closing.Set("k", 1);
        handler.SignalAndWait();
        Interrupted(closing.Dispose).Join();
        handler.SignalAndWait();
        closing.Dispose();
        return ExpectCallback(node);
    }

    private static int SubscribeAtClose()
    {
        for (int round = 0; round < 20; round++)
        {
            using Node closing = Node.FromText(Another);
            for (int number = 0; number < 200; number++)
            {
                closing.Set("key:" + number, number);
            }
            Task.Run(closing.Kill);
            ChangeFilter initial = new ChangeFilter { Initial = true };
            while (Caught<ObjectDisposedException>(() => closing.Changes(initial).Dispose())
                == null)
            {
            }
        }
        return 0;
    }

    private static int FailingCallback()
    {
        SemaphoreSlim calls = new SemaphoreSlim(0);
        void Fail()
        {
            calls.Release();
            throw new OutOfMemoryException("on purpose");
        }
        node.HandlerFailed += (sender, failure) => Fail();
        node.Subscribe(new ChangeFilter { Key = "fails" }, change => Fail());
        for (int number = 0; number < 3; number++)
        {
            node.Set("fails", number);
            calls.Wait();
            calls.Wait();
        }
        return ExpectCallback(node);
    }

    /// <summary>The heap has room for small objects, but not for a copy of the value.</summary>
    private static int NoMemory()
    {
        byte[] value = new byte[60 << 20];
        using Node other = Node.FromText($"{Another}\nmax_value_size={value.Length}");
        SemaphoreSlim failed = new SemaphoreSlim(0);
        other.HandlerFailed += (sender, failure) => failed.Release();
        other.Subscribe(new ChangeFilter { Key = "large" }, change => Must(change.Value == null));
        AppContext.SetData("GCHeapHardLimit", 115UL << 20);
        GC.RefreshMemoryLimit();
        other.Set("large", value);
        failed.Wait();
        GC.KeepAlive(value);
        return ExpectCallback(other);
    }

    private static GossipStatus? EndOf(Task wait) =>
        Caught<GossipException>(wait.GetAwaiter().GetResult)?.Status;

    private static int HopelessWaits()
    {
        using Node seed = Node.FromText(Another);
        using Node leaves = OpenBeside(seed, "leaves");
        Task waiting = leaves.WaitForMembersAsync(1000);
        leaves.Leave();
        Must(EndOf(waiting) == GossipStatus.Left);
        using Node banned = OpenBeside(seed, "banned");
        seed.Ban("banned");
        Must(EndOf(banned.WaitForMembersAsync(1000)) == GossipStatus.Banned);
        using Node first = OpenBeside(seed, "twin");
        Task taking = first.Changes(new ChangeFilter { Key = "quiet" }).TakeAsync();
        using Node second = OpenBeside(seed, "twin");
        Must(EndOf(first.WaitForMembersAsync(1000)) == GossipStatus.Failed);
        Must(EndOf(taking) == GossipStatus.Failed);
        return 0;
    }

    private static int OddTimeouts()
    {
        using Changes quiet = node.Changes(new ChangeFilter { Key = "quiet" });
        foreach (long ticks in new[] { 0, -1, -10001, long.MinValue })
        {
            TimeSpan timeout = TimeSpan.FromTicks(ticks);
            Must(Caught<GossipTimeoutException>(() => node.WaitForMembers(1000, timeout)) != null);
            Must(quiet.Take(timeout).Count == 0);
        }
        node.WaitForMembers(1, TimeSpan.MaxValue);
        return 0;
    }

    private static int SlowReader()
    {
        Node seed = Node.FromText(Another);
        using Changes slow = seed.Changes(new ChangeFilter { Kinds = ChangeKind.Members });
        using Changes quick = seed.Changes(new ChangeFilter { Kinds = ChangeKind.MemberLeft });
        foreach (string id in new[] { "a", "b", "c" })
        {
            OpenBeside(seed, id).Dispose();
            quick.Take();
        }
        seed.Kill();
        var kinds = slow.ToBlockingEnumerable().ToLookup(change => change.Kind);
        Must(kinds[ChangeKind.MemberJoined].Count() == 3);
        Must(kinds[ChangeKind.MemberLeft].Count() == 3);
        return 0;
    }

    private static int Context()
    {
        AsyncLocal<string> user = new AsyncLocal<string> { Value = "subscriber" };
        BlockingCollection<string> seen = new BlockingCollection<string>();
        node.Subscribe(new ChangeFilter { Key = "k" }, change =>
        {
            seen.Add(user.Value);
            user.Value = "handler";
        });
        for (int number = 0; number < 3; number++)
        {
            node.Set("k", number);
            Must(seen.Take() == null);
        }
        return 0;
    }
}
