using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;

namespace Chat;

internal class ChatHub : Hub
{
    public override Task OnConnectedAsync() => Join("all");

    public override async Task OnDisconnectedAsync(Exception? exception)
    {
        if (Context.Items.TryGetValue("friend", out object? friend))
        {
            await Clients.Others.SendAsync("said", "bye", Context.ConnectionAborted);
            IClientProxy client = Clients.Client((string)friend!);
            await client.SendAsync("said", "bye, friend", Context.ConnectionAborted);
        }
    }

    public Task TellId() => Clients.Caller.SendAsync("said", Context.ConnectionId);

    public void SayByeLater(string friend) => Context.Items["friend"] = friend;

    public Task TellMemory() => Clients.Caller.SendAsync("said", GC.GetTotalMemory(true));

    public async Task Flood(string room, int count, int size)
    {
        for (int number = 0; number < count; number++)
        {
            await Say(room, $"{number}".PadRight(size));
        }
    }

    public Task Burst(string room, int count, int size) => Task.WhenAll(
        Enumerable.Range(0, count).Select(number => Say(room, $"{number}".PadRight(size))));

    public Task Join(string room) => Add(Context.ConnectionId, room);

    public Task Add(string connection, string room) => Groups.AddToGroupAsync(connection, room);

    public Task Remove(string connection, string room) =>
        Groups.RemoveFromGroupAsync(connection, room);

    public Task Say(string room, string text) => Clients.Group(room).SendAsync("said", text);

    public void Post(string room, string text) => _ = Say(room, text);

    public Task Count() => Clients.Caller.SendAsync("said", Context.GetHttpContext()!
        .RequestServices.GetRequiredKeyedService<Node>("signalr").Members().Count);

    public Task Share(byte[] bytes) => Clients.Others.SendAsync("said", new { Content = bytes });

    public Task SayTo(string audience, string[] names) => (audience switch
    {
        "all" => Clients.All,
        "allExcept" => Clients.AllExcept(names),
        "client" => Clients.Client(names[0]),
        "clients" => Clients.Clients(names),
        "groups" => Clients.Groups(names),
        "groupExcept" => Clients.GroupExcept(names[0], names[1..]),
        "user" => Clients.User(names[0]),
        "users" => Clients.Users(names),
        _ => throw new ArgumentOutOfRangeException(nameof(audience)),
    }).SendAsync("said", audience);

    public async Task<int> Ask(string connection, int timeoutMs)
    {
        using var timeout = new CancellationTokenSource(timeoutMs);
        return await Clients.Client(connection).InvokeAsync<int>("question", 20, timeout.Token);
    }
}

internal sealed class OtherHub : ChatHub;

internal sealed class UserFromQuery : IUserIdProvider
{
    public string? GetUserId(HubConnectionContext connection) =>
        connection.GetHttpContext()!.Request.Query["user"];
}
