// A web service with validated shared options, a cache that all replicas invalidate, and a request
// handler that uses a scoped service.

using System.ComponentModel.DataAnnotations;
using System.Runtime.InteropServices;
using ClusterGossip;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Examples
{
    internal static class Shop
    {
        internal static WebApplication Build(params string[] arguments)
        {
            WebApplicationBuilder builder = WebApplication.CreateBuilder(arguments);
            builder.AddClusterGossip("shop");
            builder.Services.AddOptions<ShopOptions>()
                .BindConfiguration("Shop").ValidateDataAnnotations().ValidateOnStart();
            builder.AddClusterGossipValidatedConfiguration("config:");
            builder.Services.AddMemoryCache().AddScoped<PriceStore>().AddSingleton<PriceCache>();
            builder.Services.AddHostedService(all => all.GetRequiredService<PriceCache>());
            builder.Services.AddHostedService<QuoteHandler>();

            WebApplication app = builder.Build();
            app.MapHealthChecks("/ready");
            app.MapGet("/metrics", (Node node) => node.MetricsText());
            app.MapGet("/limit", (IOptionsSnapshot<ShopOptions> shop) => shop.Value.Limit);
            app.MapGet("/prices/{item}", (int item, PriceCache cache, PriceStore store) =>
                cache.GetAsync(item, store.ReadAsync));
            app.MapPut("/prices/{item}/{cents}",
                async (int item, long cents, PriceCache cache, PriceStore store) =>
                {
                    await store.WriteAsync(item, cents);
                    cache.Invalidate(item);
                });
            app.MapGet("/quotes/{item}", async (int item, IMessages messages) =>
                (await messages.RequestByKeyAsync("quote", $"{item}", item)).As<long>());
            return app;
        }

        private static void Main(string[] arguments)
        {
            WebApplication app = Build(arguments);
            // The host handles SIGTERM and Ctrl-C, but not a closed terminal.
            using var hangup = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
            {
                signal.Cancel = true;
                app.Lifetime.StopApplication();
            });
            app.Run();
        }
    }

    internal sealed class ShopOptions
    {
        [Range(1, 1000)]
        public int Limit { get; set; } = 10;
    }
}
