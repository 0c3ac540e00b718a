using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.SignalR;

/// <summary>This server's connections by ID, group and user. Other servers keep no copy.</summary>
internal sealed class LocalClients
{
    private readonly object gate = new();
    private readonly Dictionary<string, LocalClient> byId = [];
    private readonly Index byGroup = new();
    private readonly Index byUser = new();

    internal void Add(LocalClient client)
    {
        lock (gate)
        {
            if (byId.TryAdd(client.Connection.ConnectionId, client) && client.User != null)
            {
                byUser.Add(client.User, client);
            }
        }
    }

    internal void Remove(string connectionId)
    {
        lock (gate)
        {
            if (!byId.Remove(connectionId, out LocalClient? client))
            {
                return;
            }
            foreach (string group in client.Groups)
            {
                byGroup.Remove(group, client);
            }
            if (client.User != null)
            {
                byUser.Remove(client.User, client);
            }
        }
    }

    internal LocalClient? Find(string connectionId)
    {
        lock (gate)
        {
            return byId.GetValueOrDefault(connectionId);
        }
    }

    /// <summary>Returns false if the connection is not on this server.</summary>
    internal bool ChangeGroup(Envelope envelope)
    {
        lock (gate)
        {
            if (!byId.TryGetValue(envelope.Targets[0], out LocalClient? client))
            {
                return false;
            }
            if (envelope.Command == Command.AddToGroup)
            {
                client.Groups.Add(envelope.Subject);
                byGroup.Add(envelope.Subject, client);
            }
            else if (client.Groups.Remove(envelope.Subject))
            {
                byGroup.Remove(envelope.Subject, client);
            }
            return true;
        }
    }

    internal void Deliver(Envelope envelope)
    {
        var message = new Outgoing.Shared(envelope.Payloads);
        HashSet<string> excluded = [.. envelope.ExcludedConnections];
        foreach (LocalClient client in Recipients(envelope))
        {
            if (!excluded.Contains(client.Connection.ConnectionId))
            {
                client.TryEnqueue(message);
            }
        }
    }

    private LocalClient[] Recipients(Envelope envelope)
    {
        lock (gate)
        {
            return envelope.Command switch
            {
                Command.SendAll => [.. byId.Values],
                Command.SendGroups => [.. envelope.Targets.SelectMany(byGroup.Find)],
                Command.SendUsers => [.. envelope.Targets.Distinct().SelectMany(byUser.Find)],
                _ => [.. envelope.Targets.Distinct().Select(Find).OfType<LocalClient>()],
            };
        }
    }

    private sealed class Index
    {
        private readonly Dictionary<string, HashSet<LocalClient>> sets = [];

        internal HashSet<LocalClient> Find(string name) => sets.GetValueOrDefault(name) ?? [];

        internal void Add(string name, LocalClient client) => (sets[name] = Find(name)).Add(client);

        internal void Remove(string name, LocalClient client)
        {
            if (sets[name].Remove(client) && sets[name].Count == 0)
            {
                sets.Remove(name);
            }
        }
    }
}
