using System.Collections.Generic;

namespace ClusterGossip
{
    /// <summary>
    /// The members that stay after a partition, as a node saw them at one time. The setting
    /// <c>roster_key</c> turns it on.
    /// </summary>
    public sealed class Roster
    {
        internal Roster(ulong version, IReadOnlyList<Entry> entries)
        {
            Version = version;
            Entries = entries;
        }

        /// <summary>
        /// Grows with each change at this node, from 1. Other nodes count differently.
        /// </summary>
        public ulong Version { get; }

        /// <summary>The entry under <c>roster_key</c> of each member, ordered by id.</summary>
        public IReadOnlyList<Entry> Entries { get; }
    }
}
