// Publishes this replica's region, and follows the regions of all replicas.

using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class StateExample
{
    // An exception is logged, and the view continues.
    private static void OnRegion(Change change) =>
        Console.WriteLine($"{change.Member} runs in {change.As<string>()}");

    private static async Task RunAsync(string region, CancellationToken stopping)
    {
        var settings = new NodeSettings { LeaveOnTermination = false }; // Main handles signals.
        await using Node node = await Node.JoinAsync("default", settings, stopping);

        node.Set("region", region); // Disappears when this process does.
        using var view = node.View("region", added: OnRegion, changed: OnRegion,
            removed: change => Console.WriteLine($"{change.Member} is gone"));
        await Task.Delay(Timeout.Infinite, stopping); // Your application runs here.
    }

    private static async Task Main(string[] args)
    {
        using var stopping = new CancellationTokenSource();
        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stopping.Cancel();
        }
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        try
        {
            await RunAsync(args[0], stopping.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The node has left the cluster.
        }
    }
}
