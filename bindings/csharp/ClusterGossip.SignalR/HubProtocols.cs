using System.Collections.Generic;
using System.Linq;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace ClusterGossip.SignalR;

/// <summary>
/// The protocols that a hub's clients can use. Other registered protocols, such as Blazor's, may
/// be unable to serialize the hub's arguments.
/// </summary>
internal sealed class HubProtocols(IHubProtocolResolver resolver, IList<string>? supported)
{
    private readonly IHubProtocol[] all = resolver.AllProtocols
        .Where(protocol => resolver.GetProtocol(protocol.Name, supported?.ToArray()) != null)
        .ToArray();

    internal static SerializedMessage Serialize(IHubProtocol protocol, HubMessage message) =>
        new(protocol.Name, protocol.GetMessageBytes(message));

    internal SerializedMessage[] Serialize(HubMessage message) =>
        [.. all.Select(protocol => Serialize(protocol, message))];

    internal IHubProtocol Named(string name) => all.First(protocol => protocol.Name == name);
}
