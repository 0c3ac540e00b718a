// A web service whose instances share their load. On SIGTERM it answers the requests under way,
// and then its node leaves.

using System.Runtime.InteropServices;
using ClusterGossip;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Examples
{
    internal static class Service
    {
        internal static WebApplication Build(params string[] arguments)
        {
            WebApplicationBuilder builder = WebApplication.CreateBuilder(arguments);
            builder.AddClusterGossip("shop");
            builder.Services.AddGossipService("web");

            WebApplication app = builder.Build();
            app.MapHealthChecks("/ready");
            app.MapGet("/metrics", (Node node) => node.MetricsText());
            app.MapGet("/load", (INode node) => node.GetValues<double>("load"));
            app.MapPut("/load/{value}", (INode node, double value) => node.Set("load", value));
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
}
