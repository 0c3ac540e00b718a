using System;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace ClusterGossip.SignalR;

/// <summary>
/// Delays the web server's start until the other servers know of the mapped hubs. SignalR confirms
/// a connection before it tells the backplane, so the first clients could otherwise miss messages.
/// </summary>
internal sealed class ListeningStartupFilter : IStartupFilter
{
    private readonly BackplaneNode backplane;

    // A web host creates its filters before it starts any hosted service.
    public ListeningStartupFilter(BackplaneNode backplane)
    {
        this.backplane = backplane;
        backplane.StartServing();
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        next(app);
        try
        {
            // The host has already waited for the sync as long as its options allow.
            if (backplane.Node.IsSynced)
            {
                backplane.Node.WaitListening(Backplane.ReadyTimeout);
            }
        }
        catch (GossipException)
        {
            // Each connection waits again, and reports the error.
        }
    };
}
