// Answers requests, and sends a request to any one replica.

using System;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class RequestExample
{
    private static long Square(Change request)
    {
        // An exception fails this request, and the caller gets its text.
        long number = request.As<long>();
        return checked(number * number);
    }

    private static async Task RunAsync(CancellationToken stopping)
    {
        var settings = new NodeSettings { LeaveOnTermination = false }; // Main handles signals.
        await using Node node = await Node.JoinAsync("default", settings, stopping);

        // No `using`: the handler must stay subscribed while the node finishes its backlog.
        node.OnRequest("square", request => Square(request));
        try
        {
            Entry reply = await node.RequestAsync("square", 7, timeout: TimeSpan.FromSeconds(5),
                cancellationToken: stopping);
            Console.WriteLine($"{reply.Member} replied {reply.Value}");
        }
        catch (GossipException error)
        {
            Console.Error.WriteLine($"the request failed: {error.Message}");
        }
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
