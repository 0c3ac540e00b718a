// Saves orders to a file, and finishes the accepted orders before it exits.

using System;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

internal static class ShutdownExample
{
    private static async Task<string> SaveAsync(StreamWriter file, Change request)
    {
        string order = request.As<string>();
        Console.WriteLine($"saving {order}");
        await Task.Delay(200); // Simulates slow work.
        await file.WriteLineAsync(order);
        await file.FlushAsync();
        return "saved";
    }

    private static async Task RunAsync(string path, CancellationToken stopping)
    {
        using StreamWriter file = File.AppendText(path);
        // The node is disposed first, because it waits for the handler, which still needs the file.
        var settings = new NodeSettings { LeaveOnTermination = false }; // Main handles signals.
        await using Node node = await Node.JoinAsync("default", settings, stopping);

        // No `using`: the handler must stay subscribed while the node finishes its backlog.
        node.OnRequest("orders", request => SaveAsync(file, request));
        Console.WriteLine("ready");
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
            Console.WriteLine("stopped");
        }
    }
}
