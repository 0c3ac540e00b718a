using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.IO;
using System.Linq;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.Tests
{
    /// <summary>Builds hosts with a file of configuration, and keeps their log lines.</summary>
    public abstract class HostFixture : Fixture
    {
        private readonly string file = Path.Combine(NewFolder(), "appsettings.json");

        internal ConcurrentQueue<Line> Logged { get; } = new();

        internal static Node NodeOf(IHost host) => host.Services.GetRequiredService<Node>();

        /// <summary>Replaces the file in one step. The texts have ' for quotes.</summary>
        internal void Save(string gossip, string levels = "")
        {
            string text = $"{{'Gossip': {{'Cluster': '{ClusterName}', 'Bind': '127.0.0.1:0', "
                + $"{gossip}}}, 'Logging': {{'LogLevel': {{{levels}}}}}}}";
            File.WriteAllText(file + ".new", text.Replace('\'', '"'));
            File.Move(file + ".new", file, true);
        }

        internal void Reload(IHost host, string gossip, string levels = "")
        {
            Save(gossip, levels);
            ((IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>()).Reload();
        }

        internal IHost Build(
            string gossip, Action<HostApplicationBuilder> more = null, bool watch = false)
        {
            Save(gossip);
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Configuration.AddJsonFile(file, false, watch);
            builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"))
                .AddProvider(new Recorder(Logged, ""));
            builder.Services.AddClusterGossip(builder.Configuration.GetSection("Gossip"));
            builder.Services.AddHealthChecks().AddClusterGossip();
            more?.Invoke(builder);
            return builder.Build();
        }

        internal Line AwaitLine(string name, string part = "")
        {
            bool Fits(Line line) => line.Id.Name == name && line.Text.Contains(part);
            Until($"a line {name} has '{part}'", () => Logged.Any(Fits));
            return Logged.First(Fits);
        }

        internal sealed record Line(
            string Category, EventId Id, string Text, Dictionary<string, object> Values);

        [SuppressMessage("Performance", "CA1822", Justification = "Members of an interface.")]
        internal sealed class Recorder : ILoggerProvider, ILogger
        {
            private readonly ConcurrentQueue<Line> lines;
            private readonly string category;

            internal Recorder(ConcurrentQueue<Line> lines, string category) =>
                (this.lines, this.category) = (lines, category);

            public ILogger CreateLogger(string categoryName) => new Recorder(lines, categoryName);

            public IDisposable BeginScope<TState>(TState state) => null;

            public bool IsEnabled(LogLevel logLevel) => true;

            public void Log<TState>(LogLevel logLevel, EventId eventId, TState state,
                Exception exception, Func<TState, Exception, string> formatter) =>
                lines.Enqueue(new Line(category, eventId, formatter(state, exception),
                    new(state as IEnumerable<KeyValuePair<string, object>>
                        ?? new Dictionary<string, object>())));

            public void Dispose()
            {
            }
        }
    }
}
