using System;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.SignalR;

/// <summary>The backplane's warnings.</summary>
internal static class Log
{
    internal static readonly Action<ILogger, string, Exception?> Malformed =
        Define(1, nameof(Malformed), "Dropped a malformed message from {Member}");

    internal static readonly Action<ILogger, string, Exception?> Gap =
        Define(2, nameof(Gap), "Clients may have missed messages from {Member}");

    internal static readonly Action<ILogger, string, Exception?> WriteFailed =
        Define(3, nameof(WriteFailed), "Failed to write to connection {ConnectionId}");

    internal static readonly Action<ILogger, string, Exception?> SlowClient =
        Define(4, nameof(SlowClient), "Closing connection {ConnectionId}, which reads too slowly");

    internal static readonly Action<ILogger, string, Exception?> SendFailed =
        Define(5, nameof(SendFailed), "Failed to send the outcome of invocation {InvocationId}");

    internal static readonly Action<ILogger, string, Exception?> ReceiveFailed =
        Define(6, nameof(ReceiveFailed), "Failed to receive from {Source}");

    internal static readonly Action<ILogger, string, Exception?> GapHandlerFailed =
        Define(7, nameof(GapHandlerFailed), "The OnGap handler failed for hub {Hub}");

    private static Action<ILogger, string, Exception?> Define(int id, string name, string text) =>
        LoggerMessage.Define<string>(LogLevel.Warning, new EventId(id, name), text);
}
