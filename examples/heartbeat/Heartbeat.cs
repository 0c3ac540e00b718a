// Publishes this member's number of actors, and prints the numbers of all members.

using System;
using System.Linq;
using System.Threading.Tasks;
using ClusterGossip;
using ClusterGossip.Compat;

internal static class HeartbeatExample
{
    private static async Task<int> Main(string[] args)
    {
        if (args.Length != 2 || !long.TryParse(args[1], out long count))
        {
            Console.Error.WriteLine("usage: Heartbeat KIND COUNT");
            return 2;
        }
        await using var node = await Node.JoinAsync("default");
        node.SetStatistic(args[0], count);

        var system = new ActorSystem(node);
        while (true)
        {
            var heartbeats =
                await system.Cluster().Gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat);
            var stats = from member in heartbeats
                        from actors in member.Value.ActorStatistics.ActorCount
                        select $"({member.Key}, {actors.Key}, {actors.Value})";
            Console.WriteLine(string.Join(" ", stats.Order(StringComparer.Ordinal)));
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }
}
