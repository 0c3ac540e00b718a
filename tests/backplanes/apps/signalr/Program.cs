// The chat application for SignalR. See adapters.py.
using System;
using System.Globalization;
using System.Linq;
using Chat;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

var builder = WebApplication.CreateBuilder(
    ["--urls=http://127.0.0.1:0", $"--contentRoot={AppContext.BaseDirectory}"]);
builder.Logging
    .SetMinimumLevel(LogLevel.Warning)
    .AddConsole(options => options.LogToStandardErrorThreshold = LogLevel.Trace);
builder.Services
    .AddSingleton<IUserIdProvider, UserFromQuery>()
    .AddSignalR(options =>
    {
        options.EnableDetailedErrors = true;
        options.MaximumReceiveMessageSize = null;
        options.MaximumParallelInvocationsPerClient = 2;
    })
    .AddClusterGossip();
builder.Services.AddSingleton<IHubProtocol, PascalCaseProtocol>();
var app = builder.Build();

if (args is ["publish", string room, string count])
{
    var hub = app.Services.GetRequiredService<IHubContext<ChatHub>>();
    for (int number = 0; number < int.Parse(count, CultureInfo.InvariantCulture); number++)
    {
        await hub.Clients.Group(room).SendAsync("said", $"{number}");
    }
    return;
}

// Without the longer timeout, SignalR might close a stuck client before the backplane does.
app.MapHub<ChatHub>("/chat", options => options.TransportSendTimeout = TimeSpan.FromHours(1));
app.MapHub<OtherHub>("/other");
await app.StartAsync();
Console.WriteLine(new Uri(app.Urls.Single()).Port);
await app.WaitForShutdownAsync();
