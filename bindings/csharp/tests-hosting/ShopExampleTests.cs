using System;
using System.Linq;
using System.Net.Http;
using System.Threading;
using System.Threading.Tasks;
using Examples;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace ClusterGossip.Tests
{
    /// <summary>Runs examples/dotnet/Shop.</summary>
    public sealed class ShopExampleTests : HostFixture
    {
        private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

        private readonly string prices = NewFolder();
        private readonly Node admin;

        public ShopExampleTests()
        {
            admin = Open();
            admin.WaitSynced(Patience);
        }

        [Slow]
        public async Task TypoRollingRestartAndCorrectionFailNoRequest()
        {
            admin.Share("config:Shop:Limit", 200);
            Replica[] all = { new(await Start()), new(await Start()), new(await Start()) };
            void Expect(string limit, string health, int rejected) => Array.ForEach(all, each =>
            {
                Until(health, () => Get(each.App, "/ready") == health);
                Check.Contains($"\ncluster_gossip_config_rejected_keys {rejected}\n",
                    Get(each.App, "/metrics"));
                each.AwaitRequests();
                Check.Equal(limit, Get(each.App, "/limit"));
            });
            try
            {
                Expect("200", "Healthy", 0);
                admin.Share("config:Shop:Limit", "25O");
                Expect("200", "Degraded", 1);
                for (int place = 0; place < all.Length; place++)
                {
                    await all[place].StopAsync();
                    all[place] = new(await Start());
                }
                Expect("200", "Degraded", 1);
                admin.Share("config:Shop:Limit", 250);
                Expect("250", "Healthy", 0);
            }
            finally
            {
                await Task.WhenAll(all.Select(each => each.StopAsync()));
            }
        }

        public async Task WriteInvalidatesEveryCacheAndQuotesUseAScope()
        {
            await using WebApplication first = await Start();
            await using WebApplication second = await Start();
            Until("both listen", () => NodeOf(first).Listeners("price-changed").Count == 2);
            Check.Equal("0", Get(second, "/prices/7"));
            await Http.PutAsync(first.Urls.Single() + "/prices/7/499", null);
            Until("the other cache follows", () => Get(second, "/prices/7") == "499");
            Check.Equal("499", Get(second, "/quotes/7"));
        }

        public async Task ConcurrentHandlerAnswersWhileAnotherRequestWaits()
        {
            Node node = Open();
            TaskCompletionSource<int> slow = new();
            Task serving = QuoteHandler.ServeAsync(node, "quote", item => item.As<int>() switch
            {
                0 => slow.Task,
                1 => Task.FromResult(1),
                _ => throw new ArgumentException("no such item"),
            });
            Task<Entry> Ask(int item) => node.RequestAsync("quote", item, timeout: Patience);
            await node.WaitListeningAsync(Patience);
            Task<Entry> first = Ask(0);
            node.Send("quote", 2);
            Check.Equal(1, (await Ask(1)).As<int>());
            Check.Contains("no such item", (await Task.WhenAny(Ask(2))).Exception.Message);
            slow.SetResult(7);
            Check.Equal(7, (await first).As<int>());
            await node.CloseAsync();
            await InTime(serving);
        }

        public async Task GapClearsTheCache()
        {
            await using WebApplication app = await Start();
            Check.Equal("0", Get(app, "/prices/7"));
            await new PriceStore(app.Configuration).WriteAsync(7, 499);
            Check.Equal("0", Get(app, "/prices/7"));
            admin.Send("price-changed", 8);
            admin.Ban(NodeOf(app).Id);
            Until("it is banned", () => NodeOf(app).State == NodeState.Banned);
            admin.Send("price-changed", 7);
            admin.Unban(NodeOf(app).Id);
            Until("the gap clears the cache", () => Get(app, "/prices/7") == "499");
        }

        public async Task PriceThatIsInvalidatedDuringItsLoadIsNotCached()
        {
            await using WebApplication app = await Start();
            var cache = app.Services.GetRequiredService<PriceCache>();
            TaskCompletionSource<long> stale = new();
            Task loading = cache.GetAsync(7, _ => stale.Task);
            cache.Invalidate(7);
            stale.SetResult(1);
            await loading;
            Check.Equal(2L, await cache.GetAsync(7, _ => Task.FromResult(2L)));
        }

        private static string Get(WebApplication app, string path) =>
            Http.GetStringAsync(app.Urls.Single() + path).Result;

        private async Task<WebApplication> Start()
        {
            WebApplication app = Shop.Build(
                "--urls=http://127.0.0.1:0",
                // This environment refuses scoped services outside a scope.
                "--environment=Development",
                "--Logging:LogLevel:Default=None",
                "--hostBuilder:reloadConfigOnChange=false",
                "--Prices=" + prices,
                "--Gossip:Cluster=" + ClusterName,
                "--Gossip:Bind=127.0.0.1:0",
                "--Gossip:Seeds=" + admin.Address);
            await app.StartAsync();
            return app;
        }

        /// <summary>A replica under load. Its stop throws if any request has failed.</summary>
        private sealed class Replica
        {
            private readonly Task load;
            private volatile bool isDrained;
            private int answers;

            internal Replica(WebApplication app)
            {
                App = app;
                load = Task.WhenAll(Request(), Request());
            }

            internal WebApplication App { get; }

            internal void AwaitRequests()
            {
                int goal = answers + 20;
                Until("it answers", () => Volatile.Read(ref answers) >= goal || load.IsCompleted);
            }

            internal async Task StopAsync()
            {
                isDrained = true;
                await load;
                await App.StopAsync();
                await App.DisposeAsync();
            }

            private async Task Request()
            {
                while (!isDrained)
                {
                    await Http.GetStringAsync(App.Urls.Single() + "/limit");
                    Interlocked.Increment(ref answers);
                }
            }
        }
    }
}
