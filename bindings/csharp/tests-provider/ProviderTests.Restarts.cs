using System;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ClusterGossip.Tests
{
    /// <content>No restart may shut down a healthy member.</content>
    public sealed partial class ProviderTests
    {
        public Task HandshakesAtTheFirstListBlockNobody() => JoinDuringHandshakes(atNewcomer: true);

        public Task HandshakesAtAnAdditionBlockNobody() => JoinDuringHandshakes(atNewcomer: false);

        public async Task BlockTaskThatOutlastsTheQuietPeriodBlocksNobody()
        {
            using Actors first = await Start(null);
            using Actors second = new(ClusterName, first);
            second.Cluster.MemberList.RefreshStall = TimeSpan.FromSeconds(1);
            Task start = second.Provider.StartMemberAsync(second.Cluster);
            second.Cluster.Remote.BlockList.Block(Enumerable.Repeat("its previous process", 1));
            await InTime(start);
            CheckHealthy(first, second);
        }

        public async Task UnknownBlockHandlerIsReported()
        {
            using IHost host = Build("");
            using Actors first = new(ClusterName, null);
            first.Cluster.System.EventStream.HideSubscriptions();
            using (CaptureLog(host))
            {
                await first.Provider.StartMemberAsync(first.Cluster);
                using Actors second = await Start(first);
            }
            Check.Equal(1, Logged.Count(line => line.Text.Contains("MemberBlocked")));
        }

        public async Task TakenPortIsTheStopReason()
        {
            using Actors actors = new(ClusterName, null, it => it.Bind = Open().Address);
            Exception error = await Check.ThrowsAsync<GossipAddressException>(
                actors.Provider.StartMemberAsync(actors.Cluster));
            Check.Equal(error, actors.Provider.StopReason);
        }

        public async Task MissingLockIsReportedOnce()
        {
            using IHost host = Build("");
            using Actors first = new(ClusterName, null);
            first.Cluster.Remote.BlockList.HideLock();
            using (CaptureLog(host))
            {
                await first.Provider.StartMemberAsync(first.Cluster);
                using Actors second = await Start(first);
                CheckHealthy(first, second);
            }
            Check.Equal(1, Logged.Count(line => line.Text.Contains("_lock")));
        }

        [Slow]
        public async Task QuickRestartsStopNoHealthyMember()
        {
            // The test double stalls a newcomer for 10 ms per blocked member, under the list's
            // lock. For 200 restarts of a single cluster, the stalls alone would take 200 s.
            for (int cluster = 0; cluster < 4; cluster++)
            {
                await Restart(50, graceful: false);
            }
        }

        [Slow]
        public Task RollingRestartsStopNoHealthyMember() => Restart(20 * 3, graceful: true);

        private static Subscription CaptureLog(IHost host)
        {
            Proto.Log.Factory = host.Services.GetRequiredService<ILoggerFactory>();
            return Subscription.Create(() => Proto.Log.Factory = NullLoggerFactory.Instance);
        }

        private static void CheckHealthy(params Actors[] members) =>
            Until("all members list each other", () => members.All(member =>
            {
                bool isSettled = !member.Cluster.MemberList.IsRefreshing;
                var ids = members.Select(each => each.Id).ToHashSet();
                Check.True(!ids.Overlaps(member.Cluster.Remote.BlockList.BlockedMembers)
                    && !member.Cluster.MemberList.Stopping, "no healthy member is blocked");
                return isSettled && ids.SetEquals(
                    member.Cluster.MemberList.GetAllMembers().Select(each => each.Id));
            }));

        private async Task JoinDuringHandshakes(bool atNewcomer)
        {
            using Actors first = await Start(null);
            using Actors second = new(ClusterName, first);
            Proto.Cluster.Cluster target = (atNewcomer ? second : first).Cluster;
            target.MemberList.RefreshStall = TimeSpan.FromMilliseconds(100);
            void Handshake() => target.Remote.BlockList.Block(new[] { Guid.NewGuid().ToString() });
            Handshake();
            Task start = second.Provider.StartMemberAsync(second.Cluster);
            for (Task admission = second.Provider.Node.NextRosterAsync(0); !admission.IsCompleted;)
            {
                Handshake();
                await Task.Delay(10);
            }
            await InTime(start);
            CheckHealthy(first, second);
        }

        /// <summary>Restarts three members in turn, each at its previous addresses.</summary>
        [SuppressMessage("Performance", "CA1822", Justification = "Uses the fixture.")]
        private async Task Restart(int count, bool graceful)
        {
            int seed = Random.Shared.Next();
            Console.WriteLine($"seed {seed}");
            Random random = new(seed);
            ConcurrentQueue<string> log = new();
            Actors Create(Actors peer, string address) => new(ClusterName, peer, settings =>
            {
                (settings.Bind, settings.LogLevel) = (address, GossipLogLevel.Debug);
                string name = settings.Name = $"m{log.Count}";
                settings.Log = line => log.Enqueue($"{DateTime.Now:ss.fff} {name}: {line.Text}");
            });
            Actors[] members = new Actors[3];
            for (int index = 0; index < members.Length; index++)
            {
                members[index] = Create(members[0], "127.0.0.1:0");
                await members[index].Provider.StartMemberAsync(members[index].Cluster);
            }
            try
            {
                for (int round = 0; round < count; round++)
                {
                    (Actors old, Actors peer) = (members[round % 3], members[(round + 1) % 3]);
                    string address = old.Provider.Node.Address;
                    await old.Cluster.ShutdownAsync(graceful);
                    Actors next = members[round % 3] = Create(peer, address);
                    next.Cluster.MemberList.Self.Port = old.Cluster.MemberList.Self.Port;
                    Task start = next.Provider.StartMemberAsync(next.Cluster);
                    // The peer reconnects at about the time at which it admits the new process.
                    var blockList = peer.Cluster.Remote.BlockList;
                    while (!blockList.BlockedMembers.Contains(old.Id) && !start.IsCompleted)
                    {
                        await Task.Delay(1);
                    }
                    await Task.Delay(random.Next(30));
                    next.Cluster.Remote.BlockList.Block(blockList.BlockedMembers);
                    await start;
                    CheckHealthy(members);
                }
            }
            catch
            {
                Console.WriteLine(string.Join('\n', log.TakeLast(200)));
                throw;
            }
            finally
            {
                Array.ForEach(members, member => member.Dispose());
            }
        }
    }
}
