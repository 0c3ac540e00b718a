using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Proto.Cluster;

namespace ClusterGossip.ProtoActor.Provider
{
    /// <summary>Passes rosters to the member list of Proto.Actor.</summary>
    internal sealed class ActorMembers
    {
        private readonly Cluster cluster;
        private readonly TopologyGate gate;
        private readonly AddressCheck? addressCheck;
        private Dictionary<string, Member> passed = new Dictionary<string, Member>();
        private ulong version;

        internal ActorMembers(Cluster cluster, TopologyGate gate, AddressCheck? addressCheck) =>
            (this.cluster, this.gate, this.addressCheck) = (cluster, gate, addressCheck);

        /// <summary>Waits for the next roster, and passes it on.</summary>
        internal async Task UpdateAsync(Node node, CancellationToken cancellationToken)
        {
            Roster roster = await node.NextRosterAsync(version, null, cancellationToken)
                .ConfigureAwait(false);
            if (addressCheck != null)
            {
                await addressCheck
                    .RunAsync(roster.Entries.Select(Announced).OfType<Member>(), cancellationToken)
                    .ConfigureAwait(false);
            }
            Member[] members = MembersOf(roster);
            Member[] kept = members.Where(member => passed.ContainsKey(member.Id)).ToArray();
            if (kept.Length < passed.Count)
            {
                gate.Shrink(kept);
            }
            if (kept.Length < members.Length)
            {
                await gate.GrowAsync(members, cancellationToken).ConfigureAwait(false);
            }
            version = roster.Version;
            passed = members.ToDictionary(member => member.Id);
        }

        /// <summary>The member that an entry announces; null if it is no announcement.</summary>
        private static Member? Announced(Entry entry) =>
            entry.Value is Dictionary<string, object?> fields
                && fields.GetValueOrDefault("host") is string host && host.Length > 0
                && fields.GetValueOrDefault("port") is long port && port > 0
                && port <= ushort.MaxValue
                && fields.GetValueOrDefault("kinds") is List<object?> kinds
            ? new Member
            {
                Id = entry.Member,
                Host = host,
                Port = (int)port,
                Kinds = { kinds.OfType<string>() },
            }
            : null;

        /// <summary>
        /// One member for each address: this one, or else the one that started last. A member keeps
        /// its first announcement, because Proto.Actor blocks a missing member.
        /// </summary>
        private Member[] MembersOf(Roster roster) => roster.Entries
            .OrderBy(entry => entry.Member == cluster.System.Id ? ulong.MaxValue : entry.Generation)
            .Select(entry => passed.GetValueOrDefault(entry.Member) ?? Announced(entry))
            .OfType<Member>()
            .GroupBy(member => member.Address, (_, rivals) => rivals.Last())
            .ToArray();
    }
}
