using System;
using System.Linq;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>
    /// The members that must hold an entry. Members that leave or are banned do not count.
    /// </summary>
    public sealed class Holders
    {
        /// <summary>All present members, and at least a <see cref="Majority"/>.</summary>
        public static readonly Holders All = new Holders(Constants.HeldAll, null);

        /// <summary>
        /// More than half of the present members, and a member on more than half of the hosts,
        /// including silent hosts. Only one side of a partition can have that.
        /// </summary>
        public static readonly Holders Majority = new Holders(Constants.HeldMajority, null);

        /// <summary>All members that are present when the wait ends, however few.</summary>
        public static readonly Holders Present = new Holders(Constants.HeldPresent, null);

        /// <summary>The argument <c>holders</c> of the library.</summary>
        internal readonly int Number;

        /// <summary>The argument <c>members</c> of the library; null for none.</summary>
        internal readonly byte[]? Ids;

        private Holders(int number, byte[]? ids)
        {
            Number = number;
            Ids = ids;
        }

        /// <summary>This number of members, this node included.</summary>
        /// <param name="members">The number.</param>
        /// <returns>The holders.</returns>
        public static Holders Count(int members)
        {
            if (members < 1)
            {
                throw new ArgumentOutOfRangeException(
                    nameof(members), "the member count must be at least 1");
            }
            return new Holders(members, null);
        }

        /// <summary>The members with these ids.</summary>
        /// <param name="ids">The ids.</param>
        /// <returns>The holders.</returns>
        public static Holders Members(params string[] ids)
        {
            if (ids == null || ids.Length == 0)
            {
                throw new ArgumentException("at least one member id is required", nameof(ids));
            }
            return new Holders(Constants.HeldAll,
                ids.SelectMany(id => Utf8.Terminated("the member's id", id)).ToArray());
        }
    }
}
