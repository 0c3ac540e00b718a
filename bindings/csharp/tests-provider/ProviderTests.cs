using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.ProtoActor.Provider;
using Proto.Cluster;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the cluster provider for Proto.Actor.</summary>
    public sealed partial class ProviderTests : HostFixture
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
            Check.Equal(member.Cluster.MemberList.Self.Address, found.Address);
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

        public async Task BannedMemberStopsItsCluster()
        {
            using Actors first = await Start(null);
            using Actors second = await Start(first);
            first.Provider.Node.Ban(second.Id);
            string reason = second.Stops();
            await InTime(second.Provider.Completion);
            Check.Equal(GossipStatus.Banned, ((GossipException)second.Provider.StopReason).Status);
            Check.Equal(reason, (await Diagnostics(second))["Stop reason"]);
            first.Lists(first.Id);
            // It would block the member that runs on.
            second.Lists(first.Id, second.Id);
        }

        public async Task EndedNodeStopsItsCluster()
        {
            using Actors actors = await Start(null);
            actors.Provider.Node.Kill();
            actors.Stops();
        }

        public async Task ShutdownByTheProgramHasNoReason()
        {
            using Actors actors = await Start(null);
            Check.Equal(actors.Provider.Node.Address, (await Diagnostics(actors))["Address"]);
            await actors.Cluster.ShutdownAsync();
            Check.Equal(0, (await Diagnostics(actors)).Count);
        }

        public async Task MemberWithoutAdmissionDoesNotStart()
        {
            using Actors actors = new Actors(ClusterName, null);
            // A seed of another cluster admits nobody.
            GossipProvider provider = new GossipProvider(new NodeSettings
            {
                Bind = "127.0.0.1:0",
                Cluster = "other",
                Seeds = new[] { Open().Address },
                RosterJoinTimeout = TimeSpan.FromMilliseconds(300),
            });
            await Check.ThrowsAsync<GossipException>(provider.StartMemberAsync(actors.Cluster));
            Check.Equal(GossipStatus.Excluded, ((GossipException)provider.StopReason).Status);
            actors.Lists();
        }

        public async Task LaterMemberTakesOverAnAddress()
        {
            using Actors first = await Start(null);
            using Actors former = await Start(first);
            first.Lists(first.Id, former.Id);
            // A plain node, because a provider does not start at a running member's address.
            const string Key = "protoactor:member";
            Node later = Open(new NodeSettings { RosterKey = Key }, first.Provider.Node);
            later.SetJson(Key, former.Provider.Node.GetOwn(Key).Value);
            first.Lists(first.Id, later.Id);
            former.Lists(first.Id, former.Id);
            Check.Equal(false, first.Cluster.MemberList.HasRaced);
        }

        private static async Task<Dictionary<string, object>> Diagnostics(Actors actors) =>
            (await actors.Cluster.Provider.GetDiagnostics())
                .ToDictionary(entry => entry.Message, entry => entry.Data);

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
            private static int lastPort = 8090;

            internal readonly Cluster Cluster = new Cluster();
            internal readonly GossipProvider Provider;

            internal Actors(string name, Actors seed, Action<NodeSettings> configure = null)
            {
                Cluster.Config.ClusterName = name;
                Cluster.MemberList.Self.Kinds.Add(Kinds);
                Cluster.MemberList.Self.Port = Interlocked.Increment(ref lastPort);
                var settings = new NodeSettings
                    { Bind = "127.0.0.1:0", ["seeds"] = seed?.Provider.Node.Address };
                configure?.Invoke(settings);
                Cluster.Provider = Provider = new GossipProvider(settings);
            }

            internal string Id => Cluster.System.Id;

            public void Dispose() => Provider.ShutdownAsync(false).Wait();

            internal string Stops()
            {
                Until("the cluster stops", () => Cluster.System.StoppedReason != "");
                Check.Equal(Provider.StopReason.Message, Cluster.System.StoppedReason);
                return Cluster.System.StoppedReason;
            }

            internal void Lists(params string[] ids) =>
                Until("the members are " + string.Join(" ", ids), () => ids.ToHashSet()
                    .SetEquals(Cluster.MemberList.GetAllMembers().Select(member => member.Id)));
        }
    }
}
