using System;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Prints the warnings and errors of a program that has no logger.</summary>
    [SuppressMessage("Performance", "CA1822", Justification = "Members of an interface.")]
    internal sealed class StandardErrorLogger : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state,
            Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                Console.Error.WriteLine(
                    $"Cluster Gossip: {formatter(state, exception)} {exception}".TrimEnd());
            }
        }
    }
}
