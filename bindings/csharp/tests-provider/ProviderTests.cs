using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using ClusterGossip.ProtoActor.Provider;
using Proto.Cluster;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the cluster provider for Proto.Actor.</summary>
    public sealed class ProviderTests : Fixture
    {
        private static readonly string[] Kinds =
            Enumerable.Range(0, 200).Select(number => "a,b|" + number).ToArray();

        public Task CrashedMemberIsUnlisted() =>
            Departs(actors => actors.Provider.ShutdownAsync(false), MemberStatus.Dead);

        public Task LeavingMemberIsUnlisted() =>
            Departs(actors => actors.Provider.ShutdownAsync(true), MemberStatus.Left);

        public Task MemberLeavesWithItsActorSystem() =>
            Departs(actors => actors.Cluster.System.Stopper.CancelAsync(), MemberStatus.Left);

        public async Task ClientListsMembersWithAllKinds()
        {
            using Actors member = await Start(null);
            using Actors client = new Actors(ClusterName, member);
            await client.Provider.StartClientAsync(client.Cluster);
            client.Lists(member.Id);
            Proto.Cluster.Member found = client.Cluster.MemberList.GetAllMembers()[0];
            Check.Equal(("actors.example", 8090), (found.Host, found.Port));
            Check.Equal(Kinds, found.Kinds);
            Check.Equal(1, member.Provider.Node.Members().Count);
        }

        public async Task NodesWithoutActorsAreNotListed()
        {
            using Actors first = await Start(null);
            Node node = first.Provider.Node;
            Open(node).Set("protoactor:member", 1);
            Open(node).SetJson("protoactor:member", new Dictionary<string, int> { ["host"] = 1 });
            Until("the entries arrive", () => node.Get("protoactor:member").Count == 3);
            using Actors second = await Start(first);
            first.Lists(first.Id, second.Id);
        }

        public async Task FileReplacesTheClusterNameOfTheActors()
        {
            using Actors actors = new Actors(ClusterName, null);
            GossipProvider provider = new GossipProvider(
                new NodeSettings { SettingsFile = Saved("cluster = shop\nbind = 127.0.0.1:0") });
            await provider.StartMemberAsync(actors.Cluster);
            string name = provider.Node.Setting("cluster");
            await provider.ShutdownAsync(true);
            Check.Equal("shop", name);
        }

        public async Task WrongStartsAreRefused()
        {
            using Actors actors = new Actors(ClusterName, null);
            await Check.ThrowsAsync<GossipSettingException>(
                actors.Provider.StartClientAsync(actors.Cluster));
            await actors.Provider.StartMemberAsync(actors.Cluster);
            await Check.ThrowsAsync<InvalidOperationException>(
                actors.Provider.StartMemberAsync(actors.Cluster));
        }

        private async Task Departs(Func<Actors, Task> end, MemberStatus status)
        {
            using Actors first = await Start(null);
            using Actors second = await Start(first);
            first.Lists(first.Id, second.Id);
            second.Lists(first.Id, second.Id);
            await end(second);
            first.Lists(first.Id);
            Until("it is " + status, () => StatusOf(first.Provider.Node, second.Id) == status);
        }

        private async Task<Actors> Start(Actors seed)
        {
            Actors actors = new Actors(ClusterName, seed);
            await actors.Provider.StartMemberAsync(actors.Cluster);
            return actors;
        }

        private sealed class Actors : IDisposable
        {
            internal readonly Cluster Cluster = new Cluster();
            internal readonly GossipProvider Provider;

            internal Actors(string name, Actors seed)
            {
                Cluster.Config.ClusterName = name;
                Cluster.MemberList.Self.Kinds.Add(Kinds);
                Provider = new GossipProvider(new NodeSettings
                    { Bind = "127.0.0.1:0", ["seeds"] = seed?.Provider.Node.Address });
            }

            internal string Id => Cluster.System.Id;

            public void Dispose() => Provider.ShutdownAsync(false).Wait();

            internal void Lists(params string[] ids) =>
                Until("the members are " + string.Join(" ", ids), () => ids.ToHashSet()
                    .SetEquals(Cluster.MemberList.GetAllMembers().Select(member => member.Id)));
        }
    }
}
