using System;
using System.Collections.Generic;
using System.Diagnostics.Metrics;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>Tests what an exporter of metrics gets from the nodes of a host.</summary>
    public sealed class MeterTests : Fixture
    {
        private const string Prefix = "cluster_gossip_";

        public void MeterHasEachSeriesOfTheNode()
        {
            using IHost host = Started(settings => settings.Seeds = new[] { Open().Address });
            using Exporter exporter = new Exporter(host);
            Node node = host.Services.GetRequiredService<Node>();
            node.Set("load", 1);
            Until("a round trip is measured",
                () => exporter.Collect()[Prefix + "rtt_seconds_bucket[le, +Inf]"] > 0);
            Check.Equal(
                node.MetricSamples().Select(each => Series(each.Name, each.Labels)).Order(),
                exporter.Collect().Keys.Order());
            Check.Equal(node.Address.Split(':')[1], exporter.Workers.Single());
        }

        public void ShippedQueriesFindTheirNames()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddClusterGossip(settings => settings.Bind = "127.0.0.1:0");
            builder.Services.AddClusterGossip(settings => settings.Cluster = ClusterName);
            // One alert is about this source.
            builder.AddClusterGossipValidatedConfiguration("config:", _ => { });
            using IHost host = builder.Build();
            host.Start();
            using Exporter exporter = new Exporter(host);
            string queries = string.Concat(
                Directory.GetFiles(Path.Combine(Root, "docs/prometheus")).Select(File.ReadAllText));
            string[] used = Regex.Matches(queries, Prefix + @"\w+").Select(m => m.Value).ToArray();
            Check.True(used.Contains(Prefix + "rtt_seconds_bucket"), "the queries were found");
            // Only `serve` has these metrics. The monitoring suite checks them there.
            string[] dashboard =
                { "findings", "finding", "service_members", "service_members_expected" };
            // The alerts fall back to these totals, which only the flat names have.
            string[] flat =
                { "service_endpoints_unhealthy", "schedules_failing", "schedules_overdue" };
            used = used.Except(dashboard.Concat(flat).Select(name => Prefix + name)).ToArray();
            Node node = host.Services.GetRequiredService<Node>();
            node.RegisterService("web", "somewhere");
            node.Schedule("report", "1h", (_, _) => System.Threading.Tasks.Task.CompletedTask);
            Until("the schedule has series", () => exporter.Collect().Keys.Any(
                key => key.StartsWith(Prefix + "schedule_failing", StringComparison.Ordinal)));
            Check.Equal(Array.Empty<string>(),
                used.Except(exporter.Instruments.Select(each => each.Name)));
        }

        public void MeterFollowsASwitchToFlatNames()
        {
            using IHost host = Started();
            using Exporter exporter = new Exporter(host);
            Node node = host.Services.GetRequiredService<Node>();
            node.Reconfigure("prometheus_flat", true);
            Until("the flat names come", () => exporter.Collect().ContainsKey(
                $"{Prefix}members_present[member, {node.Id}]"));
        }

        public void UnitsAndTypesMakeNoExporterChangeAName()
        {
            using IHost host = Started();
            using Exporter exporter = new Exporter(host);
            Dictionary<string, string> endings = new()
            {
                ["s"] = "_seconds",
                ["us"] = "_microseconds",
                ["By"] = "_bytes",
            };
            foreach (Instrument each in exporter.Instruments)
            {
                Check.True(Regex.IsMatch(each.Unit, @"^\{[a-z]+\}$")
                    || each.Name.EndsWith(endings[each.Unit], StringComparison.Ordinal), each.Name);
                Check.Equal(each.Name.EndsWith("_total", StringComparison.Ordinal),
                    each is ObservableCounter<double>, each.Name);
            }
            string[] names =
            {
                "load_lag_seconds", "state_bytes", "datagram_bytes_total", "entries_total",
                "members", "rtt_seconds_sum", "rtt_seconds_bucket",
            };
            Check.Equal("s By {byte} {entry} {member} {second} {observation}", string.Join(" ",
                names.Select(name => exporter.Instruments.Single(
                    each => each.Name == Prefix + name).Unit)));
        }

        public void OnlyTheInfoHasTheMemberId()
        {
            using IHost host = Started();
            using Exporter exporter = new Exporter(host);
            string id = host.Services.GetRequiredService<Node>().Id;
            Check.Contains(Prefix + "info[", exporter.Collect().Keys.Single(it => it.Contains(id)));
            Check.True(exporter.Instruments.All(each => each.Meter.Tags?.Any() != true),
                "the meter has no tags, which an exporter would add to each series");
        }

        public void HostsAndNodesKeepTheirOwnSeries()
        {
            using IHost host = Started(), other = Started();
            using Exporter exporter = new Exporter(host);
            Write(other.Services.GetRequiredService<Node>(), 50000);
            exporter.Collect();
            Write(host.Services.GetRequiredService<Node>(), 5000);
            double bytes = exporter.Collect()[Prefix + "state_bytes"];
            Check.True(bytes is >= 5000 and < 50000, bytes + " bytes are those of the own write");
        }

        public void NamedNodeAddsItsLabel()
        {
            using IHost host = Started(second: true);
            using Exporter exporter = new Exporter(host);
            Write(host.Services.GetRequiredKeyedService<Node>("second"), 5000);
            Dictionary<string, double> series = exporter.Collect();
            Check.True(series[Prefix + "state_bytes[node, second]"] >= 5000, "it has the value");
            Check.True(series[Prefix + "state_bytes"] < 5000, "the first node has not");
        }

        public async Task ExportAfterTheStopHasTheLastWrite()
        {
            using IHost host = Started();
            using Exporter exporter = new Exporter(host);
            int count = exporter.Collect().Count;
            Write(host.Services.GetRequiredService<Node>(), 5000);
            await host.StopAsync();
            Dictionary<string, double> last = exporter.Collect();
            Check.Equal(count, last.Count);
            Check.True(last[Prefix + "state_bytes"] >= 5000, "the last write counts");
            host.Dispose();
            Check.Equal(0, exporter.Collect().Count);
        }

        public async Task ExporterThatEndsWithTheContainerGetsAllSeries()
        {
            HostApplicationBuilder builder = Builder();
            // Like OpenTelemetry: made when the host starts, and exports when it is disposed.
            builder.Services.AddSingleton<LastExport>().AddHostedService<ExportStarter>();
            builder.Services.AddClusterGossip();
            IHost host = builder.Build();
            await host.StartAsync();
            LastExport export = host.Services.GetRequiredService<LastExport>();
            export.Exporter = new Exporter(host);
            int count = export.Exporter.Collect().Count;
            await host.StopAsync();
            host.Dispose();
            Check.Equal(count, export.Count);
        }

        public void NodeThatTheProgramClosedKeepsItsSeries()
        {
            using IHost host = Started();
            using Exporter exporter = new Exporter(host);
            int count = exporter.Collect().Count;
            host.Services.GetRequiredService<Node>().Dispose();
            Check.Equal(count, exporter.Collect().Count);
        }

        /// <summary>Names a series without its label worker, which is a random port.</summary>
        private static string Series<T>(string name, IEnumerable<KeyValuePair<string, T>> labels) =>
            name + string.Concat(labels.Where(label => label.Key != "worker"));

        /// <summary>Waits, because the node's metrics count a write after Set returns.</summary>
        private static void Write(Node node, int bytes)
        {
            node.Set("value", new byte[bytes]);
            Until("the node counts the write", () => node.Metrics()["state_bytes"] >= bytes);
        }

        private HostApplicationBuilder Builder()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.ConfigureAll<NodeSettings>(
                settings => (settings.Cluster, settings.Bind) = (ClusterName, "127.0.0.1:0"));
            return builder;
        }

        private IHost Started(Action<NodeSettings> configure = null, bool second = false)
        {
            HostApplicationBuilder builder = Builder();
            builder.Services.AddClusterGossip(configure);
            if (second)
            {
                builder.Services.AddClusterGossip(name: "second");
            }
            IHost host = builder.Build();
            host.Start();
            return host;
        }

        private sealed class LastExport : IDisposable
        {
            internal Exporter Exporter { get; set; }

            internal int Count { get; private set; }

            public void Dispose()
            {
                Count = Exporter.Collect().Count;
                Exporter.Dispose();
            }
        }

        private sealed class ExportStarter : BackgroundService
        {
            private readonly IServiceProvider services;

            public ExportStarter(IServiceProvider services) => this.services = services;

            public override Task StartAsync(CancellationToken cancellationToken) =>
                Task.FromResult(services.GetRequiredService<LastExport>());

            protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
                Task.CompletedTask;
        }

        /// <summary>Listens to the meters that the factory of one host has made.</summary>
        private sealed class Exporter : IDisposable
        {
            private readonly MeterListener listener = new();
            private Dictionary<string, double> series;

            internal Exporter(IHost host)
            {
                IMeterFactory factory = host.Services.GetRequiredService<IMeterFactory>();
                listener.InstrumentPublished = (instrument, self) =>
                {
                    if (instrument.Meter.Scope == factory
                        && instrument.Meter.Name == "ClusterGossip")
                    {
                        Instruments.Add(instrument);
                        self.EnableMeasurementEvents(instrument);
                    }
                };
                listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) =>
                {
                    series.Add(Series(instrument.Name, tags.ToArray()), value);
                    Workers.Add(tags.ToArray().SingleOrDefault(tag => tag.Key == "worker").Value);
                });
                listener.Start();
                Check.True(Instruments.Count != 0, "the factory has made the meter");
            }

            internal List<Instrument> Instruments { get; } = new();

            internal HashSet<object> Workers { get; } = new();

            public void Dispose() => listener.Dispose();

            internal Dictionary<string, double> Collect()
            {
                series = new Dictionary<string, double>();
                listener.RecordObservableInstruments();
                return series;
            }
        }
    }
}
