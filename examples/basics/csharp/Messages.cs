// Sends a message to all replicas, and prints the messages that arrive.

using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class MessagesExample
{
    // An exception is logged, and the listener continues.
    private static void OnNews(Change message) => Console.WriteLine(
        message.Gap ? "some messages were lost" : $"{message.Member} says {message.As<string>()}");

    private static async Task RunAsync(string text, CancellationToken stopping)
    {
        var settings = new NodeSettings { LeaveOnTermination = false }; // Main handles signals.
        await using Node node = await Node.JoinAsync("default", settings, stopping);

        // No `using`: the handler must stay subscribed while the node finishes its backlog.
        node.OnMessage("news", OnNews);
        node.Send("news", text);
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
