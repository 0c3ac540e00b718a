using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

/// <summary>
/// The C# program of test_situations.py: guest SITUATION SETTINGS (../../README.md).
/// </summary>
internal static partial class Guest
{
    private const string Another = "cluster=another\nbind=127.0.0.1:0";

    // RLIMIT_NPROC and RLIMIT_NOFILE of Linux.
    private const int Threads = 6, Descriptors = 7;

    private static readonly Dictionary<string, Func<int>> Situations =
        new Dictionary<string, Func<int>>
        {
            { "return", () => 3 },
            { "exit", Exit },
            { "exit-in-thread", ExitInThread },
            { "exit-in-callback", ExitInCallback },
            { "exit-handlers", ExitHandlers },
            { "open-at-exit", OpenAtExit },
            { "immediate-exit", ImmediateExit },
            { "uncaught", () => { throw new InvalidOperationException("that nobody catches"); } },
            { "sigterm", Stay },
            { "sigint", Stay },
            { "close-everywhere", CloseEverywhere },
            { "no-descriptors", () => Without(Descriptors, 3) },
            { "no-threads", NoThreads },
            { "exit-on-signal", Stay },
            { "exit-in-callback-closes", ExitInCallbackCloses },
            { "exit-joins-reader", ExitJoinsReader },
            { "scope-ends", ScopeEnds },
            { "interrupted-read", InterruptedRead },
            { "interrupted-open", InterruptedOpen },
            { "interrupted-close", InterruptedClose },
            { "subscribe-at-close", SubscribeAtClose },
            { "failing-callback", FailingCallback },
            { "no-memory", NoMemory },
            { "hopeless-waits", HopelessWaits },
            { "odd-timeouts", OddTimeouts },
            { "slow-reader", SlowReader },
            { "context", Context },
        };

    private static Node node;

    private static int Main(string[] arguments)
    {
        if (arguments[0] == "exit-handlers")
        {
            // Registered before the binding registers its own.
            AppDomain.CurrentDomain.ProcessExit += (sender, nothing) => node.Dispose();
        }
        using IDisposable handler = arguments[0] != "exit-on-signal" ? null
            : PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => Exit());
        node = Node.FromText(arguments[1]);
        node.WaitForMembers(2);
        if (arguments[0] != "no-threads")
        {
            node.Subscribe(new ChangeFilter { Kinds = ChangeKind.All }, change => { });
        }
        long number = 0;
        Repeat(() => node.Set("n", ++number));
        Repeat(() => node.Get("n"));
        Repeat(() => node.Changes(
            new ChangeFilter { Kinds = ChangeKind.All, Initial = true }).Dispose());
        Start(() => node.Changes(new ChangeFilter { Kinds = ChangeKind.All })
            .ToBlockingEnumerable().Count());
        Start(() => node.WaitForMembers(1000));
        Console.WriteLine("ready");
        return Situations[arguments[0]]();
    }

    // ---- threads that are in all kinds of calls, until the node is closed

    private static void Start(Action action)
    {
        Thread thread = new Thread(() =>
        {
            try
            {
                action();
            }
            catch (ObjectDisposedException)
            {
            }
            catch (GossipException error) when (error.Status == GossipStatus.Left)
            {
            }
        })
        { IsBackground = true };
        thread.Start();
    }

    /// <summary>
    /// Pauses between the calls, because Mono may abort at exit while a thread makes native calls
    /// without pause, with any library.
    /// </summary>
    private static void Repeat(Action call)
    {
        Start(() =>
        {
            while (true)
            {
                call();
                Thread.Sleep(1);
            }
        });
    }

    // ---- the situations

    private static int Stay()
    {
        Thread.Sleep(Timeout.Infinite);
        return 0;
    }

    private static int Exit()
    {
        Environment.Exit(3);
        return 0;
    }

    private static int ExitInThread()
    {
        Start(() => Environment.Exit(3));
        node.WaitForMembers(1000);
        return 0;
    }

    private static int ExitInCallback()
    {
        node.Subscribe(new ChangeFilter { Kinds = ChangeKind.All, Initial = true },
            change => Environment.Exit(3));
        return Stay();
    }

    private static int ExitHandlers()
    {
        AppDomain.CurrentDomain.ProcessExit += (sender, nothing) => node.Dispose();
        return 3;
    }

    private static int ExitInCallbackCloses()
    {
        ExitHandlers();
        return ExitInCallback();
    }

    private static int ExitJoinsReader()
    {
        Changes changes = node.Changes(new ChangeFilter { Kinds = ChangeKind.All });
        Task reader = Task.Run(async () =>
        {
            await foreach (Change change in changes)
            {
            }
        });
        ExitHandlers();
        AppDomain.CurrentDomain.ProcessExit += (sender, nothing) => reader.Wait();
        return 3;
    }

    private static int ScopeEnds()
    {
        using Node owned = node;
        return 3;
    }

    private static int OpenAtExit()
    {
        AppDomain.CurrentDomain.ProcessExit += (sender, nothing) => OpenAnother();
        return 3;
    }

    private static void OpenAnother()
    {
        using (Node other = Node.FromText(Another))
        {
            other.Subscribe(
                new ChangeFilter { Kinds = ChangeKind.All, Initial = true }, change => { });
            other.Set("n", 1);
        }
    }

    private static int ImmediateExit()
    {
        _exit(3);
        return 0;
    }

    private static int CloseEverywhere()
    {
        node.Subscribe(new ChangeFilter { Kinds = ChangeKind.All, Initial = true },
            change => node.Dispose());
        Task[] closing = Enumerable.Range(0, 4).Select(_ => Task.Run((Action)node.Dispose))
            .ToArray();
        node.Dispose();
        Task.WaitAll(closing);
        return 0;
    }

    private static int NoThreads()
    {
        // The limit does not hold for root.
        setuid(65534);
        return Without(Threads, 1);
    }

    /// <summary>
    /// Expects a refusal in words while the process has none of a resource, and success later.
    /// </summary>
    private static int Without(int resource, uint limit)
    {
        UIntPtr[] full = new UIntPtr[2];
        getrlimit(resource, full);
        setrlimit(resource, new[] { (UIntPtr)limit, full[1] });
        GossipStatus status = GossipStatus.Ok;
        try
        {
            Node.FromText(Another).Dispose();
        }
        catch (GossipException error)
        {
            status = error.Status;
        }
        node.Set("m", 1);
        setrlimit(resource, full);
        OpenAnother();
        node.Dispose();
        if (status != GossipStatus.NoResources)
        {
            Console.Error.WriteLine("without the resource, open gives " + status);
            return 70;
        }
        return 0;
    }

    [DllImport("libc")]
    private static extern void _exit(int status);

    [DllImport("libc")]
    private static extern int setuid(int user);

    [DllImport("libc")]
    private static extern int getrlimit(int resource, UIntPtr[] limit);

    [DllImport("libc")]
    private static extern int setrlimit(int resource, UIntPtr[] limit);
}
