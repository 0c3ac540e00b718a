using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Threading.Tasks;
using ClusterGossip;
using ClusterGossip.Protobuf;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Proto.Cluster.Gossip
{
    /// <summary>The state of all members. Reads and writes never wait for the network.</summary>
    /// <remarks>
    /// As in Proto.Actor, a program may go on while its node shuts down: after the node is closed,
    /// reads find nothing. After it has left, writes do nothing.
    /// </remarks>
    public sealed class Gossiper
    {
        private readonly Node node;

        internal Gossiper(Node node)
        {
            this.node = node;
        }

        /// <summary>Sets one of this node's entries to a message.</summary>
        /// <param name="key">A key that does not begin with <c>cluster:</c>.</param>
        /// <param name="value">
        /// The message. An <see cref="Any"/> stands for the message in it.
        /// </param>
        /// <exception cref="GossipException">The key or the value is not valid.</exception>
        public void SetState(string key, IMessage value)
        {
            if (value == null)
            {
                throw new ArgumentNullException(nameof(value));
            }
            Message message = value is Any any
                ? new Message(any.TypeUrl, any.Value.ToByteArray())
                : new Message("type.googleapis.com/" + value.Descriptor.FullName,
                    StableBytes.Of(value));
            try
            {
                node.Set(key, message);
            }
            catch (Exception error) when (Values.HasLeft(error))
            {
                // Nobody would get the value.
            }
        }

        /// <summary>Like <see cref="SetState"/>.</summary>
        /// <param name="key">As for <see cref="SetState"/>.</param>
        /// <param name="value">As for <see cref="SetState"/>.</param>
        /// <returns>A completed task.</returns>
        public Task SetStateAsync(string key, IMessage value)
        {
            SetState(key, value);
            return Task.CompletedTask;
        }

        /// <summary>Like <see cref="SetState"/>.</summary>
        /// <param name="key">As for <see cref="SetState"/>.</param>
        /// <param name="value">As for <see cref="SetState"/>.</param>
        public void SetKey(string key, IMessage value) => SetState(key, value);

        /// <summary>Reads the messages of all present members under a key.</summary>
        /// <typeparam name="T">The type of the message.</typeparam>
        /// <param name="key">The key.</param>
        /// <returns>
        /// A completed task with messages by member id. Values of another type are left out.
        /// </returns>
        public Task<ImmutableDictionary<string, T>> GetState<T>(string key)
            where T : IMessage, new()
        {
            ImmutableDictionary<string, T>.Builder found =
                ImmutableDictionary.CreateBuilder<string, T>();
            foreach (KeyValuePair<string, Entry> each in Read(key))
            {
                Any any = Values.Any(each.Value);
                if (Values.TryUnpack(any.TypeUrl, any.Value, out T message))
                {
                    found[each.Key] = message;
                }
            }
            return Task.FromResult(found.ToImmutable());
        }

        /// <summary>Reads the values of all present members under a key, with their age.</summary>
        /// <param name="key">The key.</param>
        /// <returns>A completed task with values by member id.</returns>
        public Task<ImmutableDictionary<string, GossipKeyValue>> GetStateEntry(string key)
        {
            ImmutableDictionary<string, GossipKeyValue>.Builder found =
                ImmutableDictionary.CreateBuilder<string, GossipKeyValue>();
            foreach (KeyValuePair<string, Entry> each in Read(key))
            {
                found[each.Key] = GossipKeyValue.Of(each.Value);
            }
            return Task.FromResult(found.ToImmutable());
        }

        /// <summary>Reads all entries of all present members.</summary>
        /// <returns>A completed task with the state.</returns>
        public Task<GossipState> GetStateSnapshot()
        {
            try
            {
                return Task.FromResult(Values.State(node));
            }
            catch (ObjectDisposedException)
            {
                return Task.FromResult(new GossipState());
            }
        }

        /// <summary>
        /// Watches whether all members have the same value in their messages under a key.
        /// </summary>
        /// <typeparam name="T">The type of the message.</typeparam>
        /// <typeparam name="TV">
        /// The type of the value. Must have value equality: a number, a text, a message, a tuple of
        /// them.
        /// </typeparam>
        /// <param name="key">The key.</param>
        /// <param name="getValue">
        /// Reads the value of a message. Null prevents consensus, and so does a member without the
        /// key.
        /// </param>
        /// <returns>The handle. Dispose of it after use.</returns>
        public IConsensusHandle<TV> RegisterConsensusCheck<T, TV>(
            string key, Func<T, TV?> getValue)
            where T : IMessage, new() =>
            RegisterConsensusCheck(Gossip.ConsensusCheckBuilder<TV>.Create(key, getValue));

        /// <summary>Watches whether all members agree on what a definition names.</summary>
        /// <typeparam name="T">The type of the value.</typeparam>
        /// <param name="consensusDefinition">
        /// The definition, from <see cref="Gossip.ConsensusCheckBuilder{T}"/> or your own. Your
        /// own costs more, because each check reads the whole state.
        /// </param>
        /// <returns>The handle. Dispose of it after use.</returns>
        public IConsensusHandle<T> RegisterConsensusCheck<T>(
            IConsensusCheckDefinition<T> consensusDefinition) => consensusDefinition switch
            {
                null => throw new ArgumentNullException(nameof(consensusDefinition)),
                Gossip.ConsensusCheckBuilder<T> built => new ConsensusHandle<T>(node, built),
                _ => new CheckHandle<T>(node, consensusDefinition),
            };

        private IReadOnlyDictionary<string, Entry> Read(string key)
        {
            try
            {
                IReadOnlyDictionary<string, Entry> found = node.Get(key);
                return key == GossipKeys.Heartbeat ? WithAllMembers(found) : found;
            }
            catch (ObjectDisposedException)
            {
                return ImmutableDictionary<string, Entry>.Empty;
            }
        }

        /// <summary>Adds members that send no heartbeat, because Proto.Actor lists all.</summary>
        private Dictionary<string, Entry> WithAllMembers(IReadOnlyDictionary<string, Entry> found)
        {
            Message empty = new Message("type.googleapis.com/cluster.MemberHeartbeat",
                new MemberHeartbeat { ActorStatistics = new ActorStatistics() }.ToByteArray());
            Dictionary<string, Entry> all = new Dictionary<string, Entry>(StringComparer.Ordinal);
            foreach (GossipMember member in node.Members())
            {
                all[member.Id] = found.TryGetValue(member.Id, out Entry? entry)
                    ? entry
                    : new Entry(member.Id, GossipKeys.Heartbeat, empty, 0);
            }
            return all;
        }

        /// <summary>
        /// <see cref="Gossip.ConsensusCheckBuilder{T}"/> under its name in older versions of
        /// Proto.Actor.
        /// </summary>
        /// <typeparam name="T">The type of the value.</typeparam>
        public sealed class ConsensusCheckBuilder<T> : Gossip.ConsensusCheckBuilder<T>
        {
            /// <summary>Names a value under a key.</summary>
            /// <param name="key">The key.</param>
            /// <param name="getValue">Reads the value. Null prevents consensus.</param>
            public ConsensusCheckBuilder(string key, Func<Any, T?> getValue)
                : base(key, getValue)
            {
            }

            private ConsensusCheckBuilder(Gossip.ConsensusCheckBuilder<T> definition)
                : base(definition)
            {
            }

            /// <inheritdoc cref="Gossip.ConsensusCheckBuilder{T}.Create{TE}"/>
            public static new ConsensusCheckBuilder<T> Create<TE>(
                string key, Func<TE, T?> getValue)
                where TE : IMessage, new() =>
                new ConsensusCheckBuilder<T>(
                    Gossip.ConsensusCheckBuilder<T>.Create(key, getValue));

            /// <inheritdoc cref="Gossip.ConsensusCheckBuilder{T}.InConsensusWith{TE}"/>
            public new ConsensusCheckBuilder<T> InConsensusWith<TE>(
                string key, Func<TE, T?> getValue)
                where TE : IMessage, new() =>
                new ConsensusCheckBuilder<T>(base.InConsensusWith(key, getValue));
        }
    }

    /// <summary>Keys that the library writes.</summary>
    public static class GossipKeys
    {
        /// <summary>
        /// The hash of the members that a member sees, as a <see cref="ClusterTopology"/> without
        /// members.
        /// </summary>
        public const string Topology = "cluster:topology";

        /// <summary>
        /// The statistics of a member, as <see cref="MemberHeartbeat"/>. Written only when one of
        /// them changes, so its age is no sign of life. A member without statistics is listed with
        /// an empty heartbeat and the sequence number 0.
        /// </summary>
        public const string Heartbeat = "cluster:heartbeat";

        /// <summary>Set by a member that leaves.</summary>
        public const string GracefullyLeft = "cluster:left";
    }

    /// <summary>Another member has set an entry.</summary>
    /// <param name="MemberId">The member.</param>
    /// <param name="Key">The key.</param>
    /// <param name="Value">The value.</param>
    /// <param name="SequenceNumber">Grows with each write of the member.</param>
    public record GossipUpdate(string MemberId, string Key, Any Value, long SequenceNumber);

    /// <content>Conversion of the library's entries.</content>
    public sealed partial class GossipKeyValue
    {
        /// <summary>When this node has received the value.</summary>
        public DateTimeOffset LocalTimestamp =>
            DateTimeOffset.FromUnixTimeMilliseconds(LocalTimestampUnixMilliseconds);

        /// <summary>Time since then.</summary>
        public TimeSpan Age => DateTimeOffset.UtcNow - LocalTimestamp;

        internal static GossipKeyValue Of(Entry entry) => new GossipKeyValue
        {
            SequenceNumber = (long)entry.Seq,
            Value = Values.Any(entry),
            LocalTimestampUnixMilliseconds =
                (DateTimeOffset.UtcNow - entry.Age).ToUnixTimeMilliseconds(),
        };
    }

    /// <summary>Converts values of entries, and errors.</summary>
    internal static class Values
    {
        /// <summary>Whether an error says that the node is closed or has left.</summary>
        internal static bool HasLeft(Exception error) =>
            error is ObjectDisposedException
                || error is GossipException { Status: GossipStatus.Left };

        internal static Any Any(Entry entry)
        {
            Any any = new Any { TypeUrl = entry.TypeUrl, Value = ByteString.CopyFrom(entry.Raw) };
            return entry.Key == GossipKeys.Topology ? WithShortHash(any) : any;
        }

        internal static GossipState State(Node node)
        {
            GossipState state = GossipState.Parser.ParseFrom(node.Snapshot());
            // The library's snapshot lacks the reserved keys, which that of Proto.Actor has.
            foreach (Entry entry in node.Entries("cluster:"))
            {
                if (state.Members.TryGetValue(entry.Member, out var member))
                {
                    member.Values[entry.Key] = GossipKeyValue.Of(entry);
                }
            }
            return state;
        }

        /// <summary>Cuts a topology's hash as <see cref="Member.TopologyHash"/> does.</summary>
        private static Any WithShortHash(Any any)
        {
            if (TryUnpack(any.TypeUrl, any.Value, out ClusterTopology topology))
            {
                topology.TopologyHash = (uint)topology.TopologyHash;
                any.Value = topology.ToByteString();
            }
            return any;
        }

        /// <summary>False if the value has another type or its bytes are not valid.</summary>
        internal static bool TryUnpack<T>(string typeUrl, ByteString value, out T message)
            where T : IMessage, new()
        {
            message = new T();
            return StoredMessage.TryMergeInto(message, typeUrl, value);
        }
    }
}
