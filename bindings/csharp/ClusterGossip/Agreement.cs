using System;
using System.Collections.Generic;

namespace ClusterGossip
{
    /// <summary>
    /// What all members must agree on, for <see cref="Node.Consensus(Agreement)"/>.
    /// </summary>
    /// <remarks>
    /// Alive and suspected members count, this node included; leaving and banned members do not.
    /// All that count must have the entry.
    /// </remarks>
    public sealed class Agreement
    {
        internal readonly List<KeyValuePair<string, string?>> Keys =
            new List<KeyValuePair<string, string?>>();

        /// <summary>The value under a key must be the same, or a field of it.</summary>
        /// <param name="key">The key.</param>
        /// <param name="field">
        /// A field of the value, a protobuf message, by field numbers: <c>1.3</c> is field 3 of the
        /// message in field 1. Fields agree only if they are equal under every schema; see
        /// docs/agreement.md. Null for the whole value.
        /// </param>
        public Agreement(string key, string? field = null)
        {
            And(key, field);
        }

        /// <summary>The present members must be the same: the topology.</summary>
        internal Agreement()
        {
        }

        /// <summary>
        /// Computes the part of an entry that must agree, under the first key, which must have no
        /// field, and under those with the field <c>?</c>. Null prevents agreement. Called once for
        /// each new entry, like a handler of changes.
        /// </summary>
        public Func<Entry, byte[]?>? Part { get; set; }

        /// <summary>There is no agreement between fewer members.</summary>
        public int MinMembers { get; set; }

        /// <summary>Only members with this tag count, as <c>role=web</c>. Null for all.</summary>
        public string? Tag { get; set; }

        /// <summary>
        /// The value under another key must be the same as well, or a field of it.
        /// </summary>
        /// <param name="key">The key.</param>
        /// <param name="field">
        /// As in the constructor, or <c>?</c> for the result of <see cref="Part"/>.
        /// </param>
        /// <returns>This object.</returns>
        public Agreement And(string key, string? field = null)
        {
            if (key == null)
            {
                throw new ArgumentNullException(nameof(key));
            }
            Keys.Add(new KeyValuePair<string, string?>(key, field));
            return this;
        }
    }
}
