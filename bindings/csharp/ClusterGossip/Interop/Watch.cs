using System;
using System.Collections.Generic;
using System.Runtime.ExceptionServices;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>A condition over several members that the library watches for a node.</summary>
    internal sealed unsafe partial class Watch : IDisposable
    {
        private readonly WatchHandle handle = new WatchHandle();

        // Keeps the node from being collected, and so closed.
        private readonly Node node;

        private Watch(Node node)
        {
            this.node = node;
        }

        /// <summary>The dispatcher that computes parts of the values, if there is one.</summary>
        internal Dispatcher? Computer { get; set; }

        internal static Watch Consensus(Node node, ulong nodeId, Agreement on)
        {
            Watch watch = new Watch(node);
            bool isTopology = on.Keys.Count == 0;
            string? path = isTopology ? null : on.Keys[0].Value;
            if (on.Part != null)
            {
                if (path != null)
                {
                    throw new ArgumentException("the agreement on " + on.Keys[0].Key
                        + " has both the field " + path + " and a Part: leave out one of them",
                        nameof(on));
                }
                path = "?";
            }
            Scratch scratch = Scratch.Current;
            int length = 0;
            byte[]? key = isTopology ? null : scratch.Key(on.Keys[0].Key, out length);
            byte[]? field = Utf8.Terminated("the field", path);
            byte[]? tag = Utf8.Terminated("the tag", on.Tag);
            ulong id;
            fixed (byte* k = key, f = field, t = tag, e = scratch.Error)
            {
                int status = Native.gossip_watch_consensus(nodeId, k, (UIntPtr)(uint)length, f,
                    (UIntPtr)(uint)Math.Max(0, on.MinMembers), t, &id, e,
                    (UIntPtr)(uint)scratch.Error.Length);
                Node.CheckWithWords(status);
            }
            watch.handle.Own(id);
            for (int index = 1; index < on.Keys.Count; index++)
            {
                watch.Add(on.Keys[index]);
            }
            return watch;
        }

        internal static Watch Held(Node node, ulong nodeId, ulong seq, Holders holders)
        {
            Watch watch = new Watch(node);
            Scratch scratch = Scratch.Current;
            byte[]? ids = holders.Ids;
            ulong id;
            fixed (byte* i = ids, e = scratch.Error)
            {
                int status = Native.gossip_watch_held(nodeId, seq, holders.Number, i,
                    (UIntPtr)(uint)(ids == null ? 0 : ids.Length), &id, e,
                    (UIntPtr)(uint)scratch.Error.Length);
                Node.CheckWithWords(status);
            }
            watch.handle.Own(id);
            return watch;
        }

        private void Add(KeyValuePair<string, string?> part)
        {
            Scratch scratch = Scratch.Current;
            int length;
            byte[] key = scratch.Key(part.Key, out length);
            byte[]? field = Utf8.Terminated("the field", part.Value);
            fixed (byte* k = key, f = field, e = scratch.Error)
            {
                int status = Native.gossip_watch_key(handle.Id, k, (UIntPtr)(uint)length, f, e,
                    (UIntPtr)(uint)scratch.Error.Length);
                Node.CheckWithWords(status);
            }
        }

        /// <summary>Filter for changes of this watch.</summary>
        internal ChangeFilter Filter(ChangeKind kinds)
        {
            return new ChangeFilter { Kinds = kinds, Watch = handle.Id };
        }

        /// <summary>
        /// Waits up to timeoutMs and returns the status. <paramref name="entry"/> has the agreed
        /// value, if there is one.
        /// </summary>
        internal int Look(uint flags, int timeoutMs, out Entry? entry)
        {
            IntPtr entries;
            entry = null;
            int status = Native.gossip_watch_wait(
                handle.Id, flags, timeoutMs, &entries, null, UIntPtr.Zero);
            // Until here, no finalizer may free the watch.
            GC.KeepAlive(this);
            if (status == 0)
            {
                List<Entry> found = Packed.Entries(entries, node.Codecs);
                entry = found.Count == 0 ? null : found[0];
            }
            return status;
        }

        /// <summary>
        /// Looks once more after a wait that has failed, and throws the exception that says what is
        /// missing.
        /// </summary>
        private Entry? Explain(uint flags)
        {
            Scratch scratch = Scratch.Current;
            IntPtr entries;
            fixed (byte* e = scratch.Error)
            {
                Node.CheckWithWords(Native.gossip_watch_wait(handle.Id, flags, 0, &entries,
                    e, (UIntPtr)(uint)scratch.Error.Length));
            }
            GC.KeepAlive(this);
            List<Entry> found = Packed.Entries(entries, node.Codecs);
            return found.Count == 0 ? null : found[0];
        }

        internal Entry? Wait(uint flags, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            Deadline deadline = new Deadline(timeout);
            bool mustReturn = Computer != null && Computer == Dispatcher.Current;
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                int status = Look(flags, mustReturn ? 0 : deadline.Slice, out Entry? entry);
                if (status == (int)GossipStatus.Ok)
                {
                    return entry;
                }
                if (status != (int)GossipStatus.Timeout || deadline.HasPassed)
                {
                    return Explain(flags);
                }
                if (mustReturn)
                {
                    throw Errors.Make(GossipStatus.WouldDeadlock,
                        "this thread computes the parts of the values: wait on another thread");
                }
                Interrupts.Check();
            }
        }

        /// <summary>
        /// A handler that computes the parts of entries for which the library asks. It does not
        /// refer to this object, so that an unused one is collected.
        /// </summary>
        internal Action<Change> Computing(Func<Entry, byte[]?> part)
        {
            ulong id = handle.Id;
            MessageCodecs codecs = node.Codecs;
            return change => Answer(id, codecs, part);
        }

        private static void Answer(ulong id, MessageCodecs codecs, Func<Entry, byte[]?> part)
        {
            IntPtr entries;
            if (Native.gossip_watch_asked(id, &entries) != 0)
            {
                // Closed meanwhile.
                return;
            }
            try
            {
                List<Entry> asked = Packed.Read(entries, codecs);
                ExceptionDispatchInfo? failure = null;
                for (int index = 0; index < asked.Count; index++)
                {
                    byte[]? answer = null;
                    try
                    {
                        answer = part(asked[index]);
                    }
                    catch (Exception exception)
                    {
                        // One entry must not keep the others from being computed.
                        failure = ExceptionDispatchInfo.Capture(exception);
                    }
                    // A pointer to an empty array would be NULL, which stands for no part.
                    byte[]? bytes = answer == null || answer.Length != 0 ? answer : new byte[1];
                    fixed (byte* b = bytes)
                    {
                        Native.gossip_watch_answer(id, entries, (UIntPtr)(uint)index, b,
                            (UIntPtr)(uint)(answer == null ? 0 : answer.Length));
                    }
                }
                failure?.Throw();
            }
            finally
            {
                Native.gossip_entries_free(entries);
            }
        }

        internal Changes Changes(ChangeKind kinds, CancellationToken cancellationToken)
        {
            ChangeFilter filter = Filter(kinds);
            filter.WatchOwner = this;
            return node.Changes(filter, cancellationToken);
        }

        public void Dispose()
        {
            handle.Dispose();
        }
    }
}
