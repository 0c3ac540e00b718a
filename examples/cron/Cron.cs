// Appends a report to a file every second, on only one replica. See README.md.

using System;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class Cron
{
    private const long IntervalMs = 1000;

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private static async Task ScheduleAsync(Node node, Leadership lead, string path,
        CancellationToken token)
    {
        while (true)
        {
            // Follows the wall clock, so that a new leader keeps the schedule.
            long due = ((Now / IntervalMs) + 1) * IntervalMs;
            while (Now < due) // Timers can fire early.
            {
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(due - Now, 1)), token);
            }
            // After a pause of the process, the timer can fire before the token is canceled.
            if (lead.TimeLeft > TimeSpan.Zero && !node.SharedValue("reports/paused", false))
            {
                await File.AppendAllTextAsync(path, $"report in term {lead.Term}\n", token);
            }
        }
    }

    private static async Task Main(string[] args)
    {
        string path = args[0];
        using var stopping = new CancellationTokenSource();
        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stopping.Cancel();
        }
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);

        using Node node = Node.FromEnvironment();
        using var warnings = node.Subscribe(new ChangeFilter { Kinds = ChangeKind.Warning },
            warning => Console.Error.WriteLine(warning.Text));
        try
        {
            await node.RunAsLeaderAsync("reports",
                (lead, token) => ScheduleAsync(node, lead, path, token),
                new LeaderJobOptions { Retry = true }, stopping.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The work has stopped, and the lease is released.
        }
    }
}
