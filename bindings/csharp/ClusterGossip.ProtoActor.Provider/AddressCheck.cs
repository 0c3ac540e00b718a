using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;
using Proto.Cluster;

namespace ClusterGossip.ProtoActor.Provider
{
    /// <summary>Detects running members with this member's Proto.Remote address.</summary>
    /// <remarks>
    /// Containers A and B both bind 0.0.0.0:4712. Each lists only itself for that address, and so
    /// activates every actor.
    /// </remarks>
    internal sealed class AddressCheck
    {
        private readonly Node node;
        private readonly Member self;
        private readonly ulong announcement;
        private HashSet<string> known = new HashSet<string>();

        // A conflict in the first roster throws.
        private bool failsStart = true;

        /// <param name="node">The member's node.</param>
        /// <param name="self">The member.</param>
        /// <param name="announcement">The sequence number of the member's entry.</param>
        internal AddressCheck(Node node, Member self, ulong announcement) =>
            (this.node, this.self, this.announcement) = (node, self, announcement);

        /// <summary>Logs each conflict once. Waits only if it may fail the start.</summary>
        internal async Task RunAsync(IEnumerable<Member> members, CancellationToken token)
        {
            HashSet<string> rivals = members.Where(member => member.Address == self.Address)
                .Select(member => member.Id).Where(id => id != node.Id).ToHashSet();
            string[] added = rivals.Except(known).ToArray();
            bool mustThrow = failsStart;
            (known, failsStart) = (rivals, false);
            if (added.Length == 0)
            {
                return;
            }
            Task<string?> conflict = ReportAsync(added, token);
            if (mustThrow && await conflict.ConfigureAwait(false) is string message)
            {
                throw GossipException.Create(GossipStatus.BadSetting, message);
            }
        }

        private async Task<string?> ReportAsync(string[] rivals, CancellationToken token)
        {
            GossipMember? rival;
            try
            {
                // With roster_rule=local, a crashed predecessor is still listed after a restart. It
                // cannot acknowledge the announcement, so it is gone when this wait ends.
                await node.WaitHeldAsync(announcement, Holders.Present, null, token)
                    .ConfigureAwait(false);
                rival = node.Members().FirstOrDefault(member => rivals.Contains(member.Id));
            }
            catch (Exception error) when (error is GossipException
                || error is ObjectDisposedException)
            {
                // The node has ended, which the wait for the next roster reports.
                return null;
            }
            if (rival == null)
            {
                return null;
            }
            string message = $"This member and the member at {rival.Address} both advertise"
                + $" {self.Address}, so each would activate every actor. Bind or advertise"
                + " Proto.Remote at this host's own address";
            GossipProvider.Log(LogLevel.Error, message, null);
            return message;
        }
    }
}
