using System;
using System.Collections.Generic;
using System.Threading;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Journals: lists to which a member only appends.</content>
    public sealed partial class Node
    {
        /// <summary>
        /// Appends an entry to a journal of this node. A journal and an entry under the same key do
        /// not affect each other. Never waits for the network.
        /// </summary>
        /// <param name="key">
        /// 1 to 240 bytes of UTF-8 that do not begin with <c>cluster:</c>.
        /// </param>
        /// <param name="value">
        /// A <c>byte[]</c>, <c>string</c>, <c>bool</c>, number, <see cref="Message"/>, a dictionary
        /// or list as in <see cref="SetJson"/>, or else a value of a registered type.
        /// </param>
        /// <param name="keep">
        /// Number of entries that members keep, up to 65,536; 0 stands for 1,000. Each of them
        /// counts as a key of this node.
        /// </param>
        /// <returns>The position of the entry.</returns>
        /// <exception cref="GossipException">
        /// As for <see cref="Set(string, byte[], TimeSpan?, bool)"/>.
        /// </exception>
        public ulong Append(string key, object value, int keep = 0)
        {
            NewValue made = NewValue.Of(value, Codecs);
            return made.TypeUrl == null
                ? Calls.gossip_append_plain(this, key, (int)made.Kind, made.Content, keep)
                : Calls.gossip_append(this, key, made.TypeUrl, made.Content, keep);
        }

        /// <summary>Reads entries of a member's journal, oldest first.</summary>
        /// <param name="member">Id of the member.</param>
        /// <param name="key">Key of the journal.</param>
        /// <param name="after">
        /// The <see cref="Entry.Seq"/> of the entry behind which to begin; 0 for the beginning.
        /// </param>
        /// <param name="max">Maximum number of entries.</param>
        /// <returns>The entries; empty if there are none.</returns>
        public IReadOnlyList<Entry> ReadJournal(string member, string key, ulong after = 0,
            int max = 1000) => Calls.gossip_journal_get(this, member, key, after, max);

        /// <summary>Deletes a journal of this node with all its entries.</summary>
        /// <param name="key">Key of the journal.</param>
        /// <exception cref="GossipNotFoundException">There is no such journal.</exception>
        public void DeleteJournal(string key) => DeleteJournalSeq(key);

        /// <summary>Like <see cref="DeleteJournal"/>, with a result.</summary>
        /// <param name="key">Key of the journal.</param>
        /// <returns>The sequence number of the deletion, for <see cref="WaitHeld"/>.</returns>
        public ulong DeleteJournalSeq(string key) => Calls.gossip_journal_delete_seq(this, key);

        /// <summary>
        /// Follows a journal of all members: the entries that exist, a change of kind
        /// <see cref="ChangeKind.InitialDone"/>, then new entries. Each comes once, in order, as a
        /// change of kind <see cref="ChangeKind.Appended"/>.
        /// </summary>
        /// <param name="key">Key of the journal.</param>
        /// <param name="after">
        /// Positions at which to continue, by member id: the <see cref="Change.Seq"/> of the last
        /// entry that you have handled. Keep them to continue after a restart, also at another
        /// node. Null begins with the oldest entries.
        /// </param>
        /// <param name="cancellationToken">
        /// Makes waits for entries fail with <see cref="OperationCanceledException"/>.
        /// </param>
        /// <returns>The changes. Dispose of them after use.</returns>
        public Changes Follow(string key, IReadOnlyDictionary<string, ulong>? after = null,
            CancellationToken cancellationToken = default(CancellationToken))
        {
            if (key == null)
            {
                throw new ArgumentNullException(nameof(key));
            }
            ChangeFilter filter = new ChangeFilter
            {
                Kinds = ChangeKind.Appended, Key = key, Initial = true, After = after,
            };
            return Changes(filter, cancellationToken);
        }
    }
}
