// A process of the partition tests in tests/deployments/netns/actors.py, which describes its
// arguments and answers.

using System;
using System.Collections.Concurrent;
using System.Globalization;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.ProtoActor.Provider;
using Google.Protobuf.WellKnownTypes;
using Proto;
using Proto.Cluster;
using Proto.Cluster.Partition;
using Proto.Remote;
using Proto.Remote.GrpcNet;

namespace ProviderMember
{
    internal static class Program
    {
        // The names of the active actors, by their PID.
        private static readonly ConcurrentDictionary<string, string> Active = new();

        private static async Task Main(string[] arguments)
        {
            var settings = new ClusterGossip.NodeSettings
            {
                Log = line => Console.Error.WriteLine($"{arguments[1]}: {line.Text}"),
            };
            foreach (string[] setting in arguments.Skip(2).Select(word => word.Split('=')))
            {
                settings[setting[0]] = setting[1];
            }
            var provider = new GossipProvider(settings);
            Cluster cluster = new ActorSystem()
                .WithRemote(RemoteConfig.BindTo(arguments[1], 8090)
                    .WithProtoMessages(WrappersReflection.Descriptor))
                .WithCluster(ClusterConfig.Setup("shop", provider, new PartitionIdentityLookup())
                    .WithClusterKind("user", Props.FromFunc(Receive)))
                .Cluster();
            Task start = Task.Run(() =>
                arguments[0] == "client" ? cluster.StartClientAsync() : cluster.StartMemberAsync());
            while (Console.ReadLine()?.Split(' ') is string[] words)
            {
                // The test reads the provider's reason. Any other failure ends the process.
                if (start.IsFaulted && provider.StopReason == null)
                {
                    await start;
                }
                object answer = words[0] == "visit"
                    ? await Visit(cluster, int.Parse(words[1], CultureInfo.InvariantCulture))
                    : State(cluster, provider, start);
                // Proto.Remote has a JsonSerializer too.
                Console.WriteLine(System.Text.Json.JsonSerializer.Serialize(answer));
            }
        }

        private static object State(Cluster cluster, GossipProvider provider, Task start) => new
        {
            id = cluster.System.Id,
            started = start.IsCompletedSuccessfully,
            stopped = cluster.System.Shutdown.IsCancellationRequested,
            reason = provider.StopReason?.Message ?? "",
            members = cluster.MemberList?.GetMembers().ToArray() ?? Array.Empty<string>(),
            active = Active.Values.ToArray(),
        };

        private static Task Receive(IContext context)
        {
            switch (context.Message)
            {
                case Started:
                    Active[context.Self.Id] = context.ClusterIdentity()!.Identity;
                    break;
                case Stopped:
                    Active.TryRemove(context.Self.Id, out _);
                    break;
                case StringValue:
                    context.Respond(new StringValue { Value = context.System.Id });
                    break;
            }
            return Task.CompletedTask;
        }

        private static Task<string[]> Visit(Cluster cluster, int count) =>
            Task.WhenAll(Enumerable.Range(0, count).Select(name => Locate(cluster, $"{name}")));

        private static async Task<string> Locate(Cluster cluster, string name)
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
            try
            {
                StringValue? place = await cluster.RequestAsync<StringValue>(
                    name, "user", new StringValue { Value = "where" }, limit.Token);
                return place?.Value ?? "";
            }
            catch (Exception error) when (error is TimeoutException or OperationCanceledException)
            {
                return "";
            }
        }
    }
}
