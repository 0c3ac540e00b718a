// Publishes this replica's URL, and follows the URLs of all replicas.

using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class StateExample
{
    // An exception is logged, and the view continues.
    private static void OnEndpoint(Change change) =>
        Console.WriteLine($"{change.Member} serves orders at {change.As<string>()}");

    private static async Task RunAsync(string url, CancellationToken stopping)
    {
        using Node node = Node.FromEnvironment();
        node.Subscribe(new ChangeFilter { Kinds = ChangeKind.Warning },
            warning => Console.Error.WriteLine(warning.Text));

        node.Set("service:orders", url); // Disappears when this process does.
        using var view = node.View("service:orders", added: OnEndpoint, changed: OnEndpoint,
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
