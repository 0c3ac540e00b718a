// Checks the installed SignalR backplane: a message from one server reaches a client of another.
using System;
using System.Linq;
using System.Net.WebSockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;

using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));

// The first server uses the application's node, and the second a configuration section.
await using var first = await StartAsync(builder => builder.Services
    .AddClusterGossip(settings => (settings.Cluster, settings.Bind) = ("chat", "127.0.0.1:0"))
    .AddSignalR().AddClusterGossipBackplane());
await using var second = await StartAsync(builder =>
{
    var section = builder.Configuration.GetSection("Gossip");
    (section["Cluster"], section["Bind"]) = ("chat", "127.0.0.1:0");
    section["Seeds"] = first.Services.GetRequiredService<Node>().Address;
    builder.Services.AddSignalR().AddClusterGossipBackplane(section);
});

using var client = new ClientWebSocket { Options = { Proxy = null } };
await client.ConnectAsync(new Uri($"ws{first.Urls.Single()[4..]}/news"), timeout.Token);
byte[] handshake = Encoding.UTF8.GetBytes("{\"protocol\":\"json\",\"version\":1}\u001e");
await client.SendAsync(handshake, WebSocketMessageType.Text, true, timeout.Token);
await ExpectAsync("welcome");
await second.Services.GetRequiredService<IHubContext<NewsHub>>().Clients.All.SendAsync("hello");
await ExpectAsync("hello");

static async Task<WebApplication> StartAsync(Action<WebApplicationBuilder> configure)
{
    var builder = WebApplication.CreateBuilder(["--urls=http://127.0.0.1:0"]);
    configure(builder);
    var app = builder.Build();
    app.MapHub<NewsHub>("/news");
    await app.StartAsync();
    return app;
}

async Task ExpectAsync(string text)
{
    byte[] buffer = new byte[1024];
    while (!Encoding.UTF8.GetString(buffer).Contains(text, StringComparison.Ordinal))
    {
        await client.ReceiveAsync(buffer, timeout.Token);
    }
}

internal sealed class NewsHub : Hub
{
    public override Task OnConnectedAsync() => Clients.Caller.SendAsync("welcome");
}
