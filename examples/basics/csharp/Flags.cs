// Reads a feature flag, and reacts when it changes.

using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class FlagsExample
{
    private static async Task RunAsync(CancellationToken stopping)
    {
        var settings = new NodeSettings { LeaveOnTermination = false }; // Main handles signals.
        await using Node node = await Node.JoinAsync("default", settings, stopping);

        void Show(Change change)
        {
            // A local read. It returns the default if the flag is missing.
            bool isOn = node.SharedValue("flags/checkout", false);
            Console.WriteLine(isOn ? "checkout is on" : "checkout is off");
        }
        node.ShareDefault("flags/checkout", false); // Never overwrites an operator's change.
        using var view = node.ViewShared("flags/", added: Show, changed: Show, removed: Show);
        await Task.Delay(Timeout.Infinite, stopping); // Your application runs here.
    }

    private static async Task Main()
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
            await RunAsync(stopping.Token);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The node has left the cluster.
        }
    }
}
