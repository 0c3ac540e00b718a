// The ASP.NET Core replica of test_dotnet_services.py. Files in the current directory stand for a
// database.

using System;
using System.Globalization;
using System.IO;
using System.Net.Http;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using ClusterGossip.Extensions.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

var builder = WebApplication.CreateBuilder(args);
builder.AddClusterGossip("shop");
builder.Services.AddGossipService("web");
builder.Services.AddScheduledJob<Report>(
    "report", builder.Configuration["SCHEDULE"]!, job => job.Timeout = TimeSpan.FromSeconds(30));
builder.Services.AddHttpClient("web", http => http.BaseAddress = new("http://web"))
    .AddGossipDiscovery();
builder.Services.AddHealthChecks().AddCheck("database",
    () => File.Exists("down") ? HealthCheckResult.Unhealthy() : HealthCheckResult.Healthy(),
    ["ready"]);
var app = builder.Build();

// Each call takes a second hop, so that the load also tests discovery in .NET.
app.MapGet("/", (IHttpClientFactory clients) =>
    clients.CreateClient("web").GetStringAsync("/flag"));
app.MapGet("/flag", (ISharedValues values) => values.SharedValue("checkout", true));
app.MapGet("/stream", async (HttpResponse response, CancellationToken aborted) =>
{
    await response.WriteAsync("open\n", aborted);
    await Task.Delay(Timeout.Infinite, aborted);
});
new Thread(HangOnRequest) { IsBackground = true }.Start();
app.Run();

// A .NET application hangs when all threads of its pool are blocked.
static void HangOnRequest()
{
    string request = "hang-" + Report.Host;
    int threads = Math.Max(16, Environment.ProcessorCount);
    while (!File.Exists(request))
    {
        Thread.Sleep(50);
    }
    ThreadPool.SetMaxThreads(threads, threads);
    ThreadPool.SetMinThreads(threads, threads);
    for (int index = 0; index < threads; index++)
    {
        ThreadPool.QueueUserWorkItem(_ =>
        {
            while (File.Exists(request))
            {
                Thread.Sleep(50);
            }
        });
    }
}

internal sealed class Report : IScheduledJob
{
    internal static readonly string? Host = Environment.GetEnvironmentVariable("HOST");

    public async Task RunAsync(ScheduledRun run, CancellationToken cancellationToken)
    {
        if (File.Exists("down"))
        {
            throw new IOException("the database is down");
        }
        Log("start", run);
        double seconds = double.Parse(File.ReadAllText("seconds"), CultureInfo.InvariantCulture);
        await Task.Delay(TimeSpan.FromSeconds(seconds), cancellationToken);
        Log("end", run);
    }

    private static void Log(string step, ScheduledRun run) => File.AppendAllText("runs",
        $"{step} {run.Slot.ToUnixTimeMilliseconds()} {run.Term} {Host} {Environment.ProcessId}\n");
}
