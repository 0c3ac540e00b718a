using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics.Metrics;
using System.Linq;
using System.Threading.Tasks;
using ClusterGossip.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ClusterGossip.Tests
{
    /// <summary>Tests nodes in a .NET host.</summary>
    public sealed class HostingTests : Fixture
    {
        public async Task HostOpensAndLeaves()
        {
            Node observer = Open();
            using (IHost host = Build(services =>
                services.AddClusterGossip(settings => settings.Seeds = new[] { observer.Address })))
            {
                await host.StartAsync();
                Node node = host.Services.GetRequiredService<Node>();
                Check.True(node.IsSynced, "the start waits for the state");
                observer.WaitForMembers(2, Patience);
                await host.StopAsync();
                Check.True(node.IsDisposed, "it is closed");
                Until("it has left", () => StatusOf(observer, node.Id) == MemberStatus.Left);
            }
        }

        public async Task SettingsFromTheConfiguration()
        {
            Dictionary<string, string> values = new Dictionary<string, string>
            {
                { "Gossip:ProbeInterval", "00:00:02" },
                { "Gossip:gossip_fanout", "5" },
                { "Gossip:rumors", "False" },
                { "Gossip:LogLevel", "Debug" },
                { "Gossip:Seeds:0", "127.0.0.1:9" },
                { "Gossip:Seeds:1", "127.0.0.1:10" },
                { "Gossip:Tags:role", "db" },
            };
            IConfiguration section = new ConfigurationBuilder().AddInMemoryCollection(values)
                .Build().GetSection("Gossip");
            using (IHost host = Build(services =>
            {
                services.AddClusterGossip(section);
                services.Configure<GossipHostOptions>(options => options.SyncTimeout = default);
            }))
            {
                await host.StartAsync();
                Node node = host.Services.GetRequiredService<Node>();
                Check.Equal("2s", node.Setting("probe_interval"));
                Check.Equal("5", node.Setting("gossip_fanout"));
                Check.Equal("off", node.Setting("rumors"));
                Check.Equal("debug", node.Setting("log_level"));
                Check.Equal("127.0.0.1:9,127.0.0.1:10", node.Setting("seeds"));
                Check.Equal("db", node.Self.Tags["role"]);
            }
            NodeSettings bound = section.Get<NodeSettings>();
            Check.Equal(TimeSpan.FromSeconds(2), bound.ProbeInterval);
            Check.Equal(2, bound.Seeds.Count());
        }

        public async Task WrongSettingStopsTheStart()
        {
            IConfiguration section = new ConfigurationBuilder().AddInMemoryCollection(
                new Dictionary<string, string> { { "fanout", "3" } }).Build();
            using (IHost host = Build(services => services.AddClusterGossip(section)))
            {
                GossipException error =
                    await Check.ThrowsAsync<GossipSettingException>(host.StartAsync());
                Check.Contains("gossip_fanout", error.Message);
            }
        }

        public async Task FileReplacesTheLogLevelOfTheHost()
        {
            using IHost host = Build(services => services.AddClusterGossip(
                settings => settings.SettingsFile = Saved("log_level = error")));
            await host.StartAsync();
            Check.Equal("error", host.Services.GetRequiredService<Node>().Setting("log_level"));
        }

        public async Task LogOfTheHostHasNoKey()
        {
            string key = GossipLibrary.NewKey();
            foreach ((string name, string value) in new[]
                { ("Keys:0", key + "," + key), ("Keys:" + key, "1"), ("Seal", key), (key, "1") })
            {
                IConfiguration section = new ConfigurationBuilder().AddInMemoryCollection(
                    new Dictionary<string, string> { { name, value } }).Build();
                Lines lines = new Lines();
                using IHost host = Build(services => services.AddClusterGossip(section)
                    .AddLogging(logging => logging.AddProvider(lines)));
                Exception error = await host.StartAsync().ContinueWith(start => start.Exception);
                Check.True(error != null, "the host does not start");
                host.Services.GetRequiredService<ILogger<Node>>().LogError(
                    "{Settings}", new NodeSettings { Cluster = "shop", ["keys"] = key });
                string text = error + string.Concat(lines.All);
                Check.Contains("[cluster, shop]", text);
                Check.True(!text.Contains(key[10..22], StringComparison.OrdinalIgnoreCase), text);
            }
        }

        public async Task BannedNodeDoesNotStopTheStart()
        {
            Node observer = Open();
            observer.Ban("banned");
            Lines lines = new Lines();
            using (IHost host = Build(services =>
            {
                services.AddClusterGossip(settings =>
                {
                    settings.Id = "banned";
                    settings.Seeds = new[] { observer.Address };
                });
                services.AddLogging(logging => logging.AddProvider(lines));
                services.Configure<GossipHostOptions>(options => options.SyncTimeout = Patience);
            }))
            {
                await host.StartAsync();
                Check.Equal(NodeState.Banned, host.Services.GetRequiredService<Node>().State);
                Check.True(lines.All.Any(line => line.Contains("The host is starting before")),
                    "the reason is logged");
            }
        }

        public async Task HealthLogsAndMetrics()
        {
            Lines lines = new Lines();
            using (IHost host = Build(services =>
            {
                services.AddClusterGossip().AddClusterGossip(Base, "second");
                services.AddHealthChecks().AddClusterGossip();
                services.AddLogging(logging => logging.AddProvider(lines));
            }))
            using (MeterListener listener = new MeterListener())
            {
                Dictionary<string, double> members = new Dictionary<string, double>();
                Dictionary<string, string> types = new Dictionary<string, string>();
                listener.InstrumentPublished = (instrument, self) =>
                {
                    types[instrument.Name] = instrument.GetType().Name;
                    if (instrument.Name == "cluster_gossip_members")
                    {
                        self.EnableMeasurementEvents(instrument);
                    }
                };
                listener.SetMeasurementEventCallback<double>((instrument, value, tags, state) =>
                    members[string.Concat(tags.ToArray().Where(tag => tag.Key != "worker"))] = value);
                await host.StartAsync();
                listener.Start();
                listener.RecordObservableInstruments();
                Check.Equal(1.0, members["[status, alive]"]);
                Check.Equal(0.0, members["[node, second][status, dead]"]);
                string gauge = typeof(ObservableGauge<double>).Name;
                string counter = typeof(ObservableCounter<double>).Name;
                foreach (string name in new[] { "members", "state", "keys" })
                {
                    Check.Equal(gauge, types["cluster_gossip_" + name], name);
                }
                foreach (string name in new[] { "datagrams_total", "refutations_total" })
                {
                    Check.Equal(counter, types["cluster_gossip_" + name], name);
                }
                Until("log lines come",
                    () => lines.All.Any(line => line.StartsWith("ClusterGossip")));
                HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
                HealthReport report = await health.CheckHealthAsync();
                Check.Equal(HealthStatus.Healthy, report.Status);
                Check.Equal(2, report.Entries.Count);
                host.Services.GetRequiredService<Node>().Leave();
                Check.Equal(HealthStatus.Unhealthy, (await health.CheckHealthAsync()).Status);
            }
        }

        public async Task ManyHostsAndNamedNodes()
        {
            IHost[] hosts = Enumerable.Range(0, 50).Select(_ => Build(services =>
                services.AddClusterGossip().AddClusterGossip(Base, "second"))).ToArray();
            await Task.WhenAll(hosts.Select(host => host.StartAsync()));
            Node first = hosts[0].Services.GetRequiredService<Node>();
            Node second = hosts[0].Services.GetRequiredKeyedService<Node>("second");
            Check.True(first.Id != second.Id, "they are two nodes");
            Check.Equal(first.Id, hosts[0].Services.GetRequiredService<INode>().Id);
            Check.Equal(second.Id, hosts[0].Services.GetRequiredKeyedService<INode>("second").Id);
            await Task.WhenAll(hosts.Select(host => host.StopAsync()));
            Check.True(first.IsDisposed && second.IsDisposed, "both are closed");
            foreach (IHost host in hosts)
            {
                host.Dispose();
            }
        }

        private IHost Build(Action<IServiceCollection> configure)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.Configure<NodeSettings>(Base);
            configure(builder.Services);
            return builder.Build();
        }

        private void Base(NodeSettings settings)
        {
            settings.Cluster = ClusterName;
            settings.Bind = "127.0.0.1:0";
        }

        private sealed class Lines : ILoggerProvider
        {
            internal readonly ConcurrentQueue<string> All = new ConcurrentQueue<string>();

            public ILogger CreateLogger(string category) => new Logger(this, category);

            public void Dispose()
            {
            }

            private sealed class Logger : ILogger
            {
                private readonly Lines lines;
                private readonly string category;

                internal Logger(Lines lines, string category)
                {
                    this.lines = lines;
                    this.category = category;
                }

                public IDisposable BeginScope<TState>(TState state) => null;

                public bool IsEnabled(LogLevel level) => true;

                public void Log<TState>(LogLevel level, EventId id, TState state, Exception error,
                    Func<TState, Exception, string> format) =>
                    lines.All.Enqueue(category + " " + level + " " + format(state, error));
            }
        }
    }
}
