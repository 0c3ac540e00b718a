using System;
using Microsoft.AspNetCore.SignalR;

namespace ClusterGossip.SignalR;

/// <summary>Reports that a hub's clients on this server may have missed messages.</summary>
public sealed class BackplaneGap(Type hub, string? member, IClientProxy clients)
{
    /// <summary>The hub's class.</summary>
    public Type Hub => hub;

    /// <summary>The ID of the sender, or null if the messages of any sender may be lost.</summary>
    public string? Member => member;

    /// <summary>The affected clients: those of this hub on this server.</summary>
    public IClientProxy Clients => clients;
}
