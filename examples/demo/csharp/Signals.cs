using System;
using System.Runtime.InteropServices;

/// <summary>Runs an action when Ctrl-C (SIGINT), SIGTERM or SIGHUP would end the program.</summary>
internal sealed class Signals : IDisposable
{
    private readonly PosixSignalRegistration interrupt, terminate, hangup;

    internal Signals(Action stop)
    {
        Action<PosixSignalContext> handler = signal =>
        {
            // The program ends by itself, after it has left the cluster.
            signal.Cancel = true;
            stop();
        };
        interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, handler);
        terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, handler);
        hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, handler);
    }

    public void Dispose()
    {
        interrupt.Dispose();
        terminate.Dispose();
        hangup.Dispose();
    }
}
