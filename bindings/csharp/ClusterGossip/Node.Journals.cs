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
        public unsafe ulong Append(string key, object value, int keep = 0)
        {
            NotNull(value);
            Count("keep", keep);
            // First, because an encoder of the program may use this thread's buffers.
            NewValue made = NewValue.Of(value, Codecs);
            Scratch scratch = Scratch.Current;
            int keyLength;
            byte[] keyBytes = scratch.Key(key, out keyLength);
            UIntPtr size = (UIntPtr)(uint)keyLength, kept = (UIntPtr)(uint)keep;
            UIntPtr errorSize = (UIntPtr)(uint)scratch.Error.Length;
            byte[]? typeUrl = Utf8.Terminated("the type URL", made.TypeUrl);
            ValueKind kind = made.Kind;
            byte[] content = made.Content;
            UIntPtr length = (UIntPtr)(uint)content.Length;
            ulong position;
            int status;
            fixed (byte* k = keyBytes, t = typeUrl, v = content, e = scratch.Error)
            {
                status = typeUrl == null
                    ? Native.gossip_append_plain(handle.Id, k, size, (int)kind, v, length, kept,
                        &position, e, errorSize)
                    : Native.gossip_append(handle.Id, k, size, t, v, length, kept, &position, e,
                        errorSize);
            }
            GC.KeepAlive(this);
            CheckWithWords(status);
            return position;
        }

        /// <summary>Reads entries of a member's journal, oldest first.</summary>
        /// <param name="member">Id of the member.</param>
        /// <param name="key">Key of the journal.</param>
        /// <param name="after">
        /// The <see cref="Entry.Seq"/> of the entry behind which to begin; 0 for the beginning.
        /// </param>
        /// <param name="max">Maximum number of entries.</param>
        /// <returns>The entries; empty if there are none.</returns>
        public unsafe IReadOnlyList<Entry> ReadJournal(string member, string key, ulong after = 0,
            int max = 1000)
        {
            if (member == null)
            {
                throw new ArgumentNullException(nameof(member));
            }
            Count("max", max);
            Scratch scratch = Scratch.Current;
            int length;
            byte[] keyBytes = scratch.Key(key, out length);
            IntPtr list;
            fixed (byte* k = keyBytes, m = scratch.Member(member))
            {
                int status = Native.gossip_journal_get(handle.Id, m, k, (UIntPtr)(uint)length,
                    after, (UIntPtr)(uint)max, &list);
                GC.KeepAlive(this);
                Errors.CheckArguments(status, ChangeKind.Appended, m, k, length, 0);
            }
            return Packed.Entries(list, Codecs);
        }

        /// <summary>Deletes a journal of this node with all its entries.</summary>
        /// <param name="key">Key of the journal.</param>
        /// <exception cref="GossipNotFoundException">There is no such journal.</exception>
        public void DeleteJournal(string key) => DeleteJournalSeq(key);

        /// <summary>Like <see cref="DeleteJournal"/>, with a result.</summary>
        /// <param name="key">Key of the journal.</param>
        /// <returns>The sequence number of the deletion, for <see cref="WaitHeld"/>.</returns>
        public unsafe ulong DeleteJournalSeq(string key)
        {
            Scratch scratch = Scratch.Current;
            int length;
            byte[] keyBytes = scratch.Key(key, out length);
            int status;
            ulong seq;
            fixed (byte* k = keyBytes, e = scratch.Error)
            {
                status = Native.gossip_journal_delete_seq(handle.Id, k, (UIntPtr)(uint)length, &seq,
                    e, (UIntPtr)(uint)scratch.Error.Length);
            }
            GC.KeepAlive(this);
            CheckWithWords(status);
            return seq;
        }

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

        private static void Count(string name, int count)
        {
            if (count < 0)
            {
                throw new ArgumentOutOfRangeException(name, count, "must not be negative");
            }
        }
    }
}
