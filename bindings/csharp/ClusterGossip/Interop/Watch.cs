using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.ExceptionServices;
using System.Threading;

namespace ClusterGossip.Interop
{
    /// <summary>A condition that the library watches for a node: the base of all waits.</summary>
    internal sealed partial class Watch : IDisposable
    {
        private readonly WatchHandle handle;

        // Keeps the node from being collected, and so closed.
        private readonly Node node;

        // Whether a node that leaves because it is disposed of fails the wait as a closed one.
        private bool hidesLeaving;

        internal Watch(Node node, WatchHandle handle) => (this.node, this.handle) = (node, handle);

        internal ulong Id => handle.Id;

        /// <summary>The dispatcher that computes parts of the values, if there is one.</summary>
        internal Dispatcher? Computer { get; set; }

        /// <summary>Watches the node itself. wait is one of <c>Constants.Wait...</c>.</summary>
        internal static Watch Goal(Node node, int wait, ulong number, string? topic = null) =>
            new Watch(node, Calls.gossip_watch_node(node, wait, number, topic))
            { hidesLeaving = wait != Constants.WaitLeft };

        internal static Watch Consensus(Node node, Agreement on)
        {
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
            Watch watch = new Watch(node, Calls.gossip_watch_consensus(node,
                isTopology ? null : on.Keys[0].Key, path, Math.Max(0, on.MinMembers), on.Tag));
            foreach (KeyValuePair<string, string?> part in on.Keys.Skip(1))
            {
                Calls.gossip_watch_key(watch.handle.Id, part.Key, part.Value);
            }
            return watch;
        }

        internal static Watch Held(Node node, ulong seq, Holders holders) =>
            new Watch(node, Calls.gossip_watch_held(node, seq, holders.Number, holders.Ids));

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
            List<Entry>? entries = null;
            ulong term = 0;
            flags |= isLast ? 0u : Constants.WatchBrief;
            int status = takesTerms
                ? TryCalls.gossip_term_wait(handle.Id, flags, timeoutMs, out term)
                : TryCalls.gossip_watch_wait(handle.Id, flags, timeoutMs, node, out entries);
            // Until here, no finalizer may free the watch.
            GC.KeepAlive(this);
            entry = entries?.FirstOrDefault();
            if (status == (int)GossipStatus.Timeout && !isLast)
            {
                return false;
            }
            if (status == (int)GossipStatus.Left && hidesLeaving && node.IsDisposed)
            {
                Errors.Check((int)GossipStatus.Closed);
            }
            Errors.Check(status);
            Term = term;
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
            if (TryCalls.gossip_watch_asked(id, out IntPtr entries) != 0)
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
                    TryCalls.gossip_watch_answer(id, entries, index, answer);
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
