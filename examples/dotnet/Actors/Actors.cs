// Two members of a Proto.Actor cluster without a server. The member that hosts an actor crashes,
// and the actor moves to the other member.

using System;
using System.Linq;
using System.Threading.Tasks;
using ClusterGossip;
using ClusterGossip.ProtoActor.Provider;
using Google.Protobuf.WellKnownTypes;
using Proto;
using Proto.Cluster;
using Proto.Cluster.Partition;
using Proto.Remote;
using Proto.Remote.GrpcNet;

namespace Examples
{
    internal static class Actors
    {
        private static async Task Main()
        {
            var settings = new NodeSettings { Bind = "127.0.0.1:0" };
            var seed = new GossipProvider(settings);
            Cluster first = await Start(seed);
            settings.Seeds = new[] { seed.Node!.Address };
            Cluster[] members = { first, await Start(new GossipProvider(settings)) };
            await Task.WhenAll(members.Select(member => UntilMembers(member, 2)));

            string id = await Locate(first);
            Console.WriteLine("the actor is at " + id);
            Cluster host = members.Single(member => member.System.Id == id);
            Cluster other = members.Single(member => member != host);
            await host.Config.ClusterProvider.ShutdownAsync(graceful: false);
            await host.Remote.ShutdownAsync(graceful: false);

            await UntilMembers(other, 1);
            Console.WriteLine("the actor has moved to " + await Locate(other));
            await other.ShutdownAsync();
        }

        private static async Task<Cluster> Start(GossipProvider provider)
        {
            Props props = Props.FromFunc(context =>
            {
                if (context.Message is StringValue)
                {
                    context.Respond(new StringValue { Value = context.System.Id });
                }
                return Task.CompletedTask;
            });
            Cluster cluster = new ActorSystem()
                .WithRemote(RemoteConfig.BindToLocalhost()
                    .WithProtoMessages(WrappersReflection.Descriptor))
                .WithCluster(ClusterConfig.Setup("shop", provider, new PartitionIdentityLookup())
                    .WithClusterKind("user", props))
                .Cluster();
            await cluster.StartMemberAsync();
            return cluster;
        }

        private static async Task<string> Locate(Cluster cluster) =>
            (await cluster.RequestAsync<StringValue>("ada", "user",
                new StringValue { Value = "where" }, CancellationTokens.FromSeconds(30))).Value;

        private static async Task UntilMembers(Cluster cluster, int count)
        {
            while (cluster.MemberList.GetAllMembers().Length != count)
            {
                await Task.Delay(10);
            }
        }
    }
}
