// Appends a report to a file every second, on only one replica. See README.md.

using System;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading.Tasks;
using ClusterGossip;

internal static class Cron
{
    private static async Task Main(string[] args)
    {
        await using Node node = await Node.JoinAsync("default");
        node.Schedule("reports", TimeSpan.FromSeconds(1), async (run, token) =>
        {
            long since = run.Since.ToUnixTimeSeconds(), slot = run.Slot.ToUnixTimeSeconds();
            string line = $"report from {since} to {slot} in term {run.Term}\n";
            await File.AppendAllTextAsync(args[0], line, token);
        });

        // At SIGTERM or Ctrl-C, the node waits for a running report, and leaves. This handler only
        // replaces the exit status 143, which a supervisor may count as a failure.
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            stop.TrySetResult();
        });
        await stop.Task;
    }
}
