using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.ExceptionServices;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>A condition that the library watches for a node: the base of all waits.</summary>
    internal sealed unsafe partial class Watch : IDisposable
    {
        private readonly WatchHandle handle = new WatchHandle();

        // Keeps the node from being collected, and so closed.
        private readonly Node node;

        // Whether a node that leaves because it is disposed of fails the wait as a closed one.
        private bool hidesLeaving;

        private Watch(Node node)
        {
            this.node = node;
        }

        /// <summary>The dispatcher that computes parts of the values, if there is one.</summary>
        internal Dispatcher? Computer { get; set; }

        /// <summary>Watches the node itself. wait is one of <c>Constants.Wait...</c>.</summary>
        internal static Watch Goal(Node node, ulong nodeId, int wait, ulong number)
        {
            Watch watch = new Watch(node) { hidesLeaving = wait != Constants.WaitLeft };
            ulong id;
            Errors.Check(
                Native.gossip_watch_node(nodeId, wait, number, null, &id, null, UIntPtr.Zero));
            watch.handle.Own(id);
            return watch;
        }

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
        /// Waits up to timeoutMs. False if the condition does not hold yet; the last look of a wait
        /// throws instead, with what is missing. <paramref name="entry"/> has the agreed value, if
        /// there is one.
        /// </summary>
        internal bool Look(uint flags, int timeoutMs, bool isLast, out Entry? entry)
        {
            byte[] error = Scratch.Current.Error;
            IntPtr entries = IntPtr.Zero;
            ulong term = 0;
            int status;
            flags |= isLast ? 0u : Constants.WatchBrief;
            fixed (byte* e = error)
            {
                UIntPtr room = (UIntPtr)(uint)error.Length;
                status = takesTerms
                    ? Native.gossip_term_wait(handle.Id, flags, timeoutMs, &term, e, room)
                    : Native.gossip_watch_wait(handle.Id, flags, timeoutMs, &entries, e, room);
            }
            // Until here, no finalizer may free the watch.
            GC.KeepAlive(this);
            entry = null;
            if (status == (int)GossipStatus.Timeout && !isLast)
            {
                return false;
            }
            if (status == (int)GossipStatus.Left && hidesLeaving && node.IsDisposed)
            {
                Errors.Check((int)GossipStatus.Closed);
            }
            Node.CheckWithWords(status);
            Term = term;
            entry = takesTerms ? null : Packed.Entries(entries, node.Codecs).FirstOrDefault();
            return true;
        }

        /// <summary>Waits in slices, between which the thread can be cancelled.</summary>
        internal Entry? Wait(uint flags, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Deadline deadline = new Deadline(timeout);
            bool mustReturn = Computer != null && Computer == Dispatcher.Current;
            Entry? entry;
            while (!Look(flags, mustReturn ? 0 : deadline.Slice, deadline.HasPassed, out entry))
            {
                if (mustReturn)
                {
                    throw Errors.Make(GossipStatus.WouldDeadlock,
                        "this thread runs the Part function: wait on another thread");
                }
                Interrupts.Check();
                cancellationToken.ThrowIfCancellationRequested();
            }
            return entry;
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
