using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using ClusterGossip.Compat;
using Google.Protobuf;

namespace ClusterGossip.Protobuf
{
    /// <summary>Stores messages of Google.Protobuf as values of entries.</summary>
    /// <remarks>
    /// The type URL is <c>type.googleapis.com/</c> with the full name of the message, as in
    /// Proto.Actor. Reading compares only the part after the last slash. A message that was packed
    /// into an <c>Any</c> counts as its own type, and every message can be read as <c>Any</c>.
    /// </remarks>
    public static class ProtobufExtensions
    {
        private const string TypeUrlPrefix = "type.googleapis.com/";

        /// <summary>
        /// Sets one of the node's entries to a message. Never waits for the network.
        /// </summary>
        /// <param name="node">The node.</param>
        /// <param name="key">
        /// 1 to 255 bytes of UTF-8 that do not begin with <c>cluster:</c>.
        /// </param>
        /// <param name="value">The message.</param>
        /// <param name="ttl">
        /// Time to live, after which the entry is deleted; null: never.
        /// </param>
        /// <param name="ifChanged">
        /// Write nothing if the entry already has this type and value, and neither has a time to
        /// live. Equal messages with maps can differ in their bytes, because the order of a map is
        /// not fixed.
        /// </param>
        /// <returns>The sequence number that the entry has now.</returns>
        /// <exception cref="GossipException">
        /// As for <see cref="Node.Set(string, Message, TimeSpan?, bool)"/>.
        /// </exception>
        public static ulong Set(this Node node, string key, IMessage value, TimeSpan? ttl = null,
            bool ifChanged = false)
        {
            return node.Set(key, ToGossip(value), ttl, ifChanged);
        }

        /// <summary>
        /// Reads the messages of all present members under a key. Never waits for the network.
        /// </summary>
        /// <typeparam name="T">The type of the message.</typeparam>
        /// <param name="node">The node.</param>
        /// <param name="key">The key.</param>
        /// <returns>
        /// Messages by member id. Values of another type are left out, and the node warns.
        /// </returns>
        /// <exception cref="GossipKeyException">The key is not valid.</exception>
        public static IReadOnlyDictionary<string, T> GetMessages<T>(this Node node, string key)
            where T : class, IMessage<T>, new()
        {
            Dictionary<string, T> found = new Dictionary<string, T>(StringComparer.Ordinal);
            foreach (KeyValuePair<string, Entry> each in node.Get(key))
            {
                if (each.Value.TryUnpack(out T? message))
                {
                    found[each.Key] = message;
                }
                else
                {
                    node.Reject(each.Value, new T().Descriptor.FullName);
                }
            }
            return found;
        }

        /// <summary>Reads the value of an entry as a message if it has that type.</summary>
        /// <typeparam name="T">The type of the message.</typeparam>
        /// <param name="entry">The entry.</param>
        /// <param name="message">The message.</param>
        /// <returns>False if the value has another type or its bytes are not valid.</returns>
        public static bool TryUnpack<T>(this Entry entry, [NotNullWhen(true)] out T? message)
            where T : class, IMessage<T>, new()
        {
            return TryUnpack(entry.TypeUrl, entry.Raw, out message);
        }

        /// <summary>Reads the value of a change as a message if it has that type.</summary>
        /// <typeparam name="T">The type of the message.</typeparam>
        /// <param name="change">The change.</param>
        /// <param name="message">The message.</param>
        /// <returns>
        /// False if there is no value, it has another type, or its bytes are not valid.
        /// </returns>
        public static bool TryUnpack<T>(this Change change, [NotNullWhen(true)] out T? message)
            where T : class, IMessage<T>, new()
        {
            return TryUnpack(change.TypeUrl, change.Raw, out message);
        }

        /// <summary>
        /// Converts a message of Google.Protobuf for
        /// <see cref="Node.Set(string, Message, TimeSpan?, bool)"/>.
        /// </summary>
        /// <param name="message">The message.</param>
        /// <returns>The type URL and the encoded message.</returns>
        public static Message ToGossip(this IMessage message)
        {
            if (message == null)
            {
                throw new ArgumentNullException(nameof(message));
            }
            string typeUrl = TypeUrlPrefix + message.Descriptor.FullName;
            return new Message(typeUrl, StableBytes.Of(message));
        }

        /// <summary>
        /// Registers a message type in <see cref="MessageTypes"/>, so that
        /// <see cref="Entry.As{T}"/> and <see cref="Gossip.GetState{T}"/> can read it.
        /// </summary>
        /// <typeparam name="T">The type of the message.</typeparam>
        public static void Register<T>()
            where T : class, IMessage<T>, new()
        {
            string typeUrl = TypeUrlPrefix + new T().Descriptor.FullName;
            MessageTypes.Register<T>(typeUrl, message => StableBytes.Of(message), bytes =>
            {
                try
                {
                    return Parse<T>(bytes);
                }
                catch (InvalidProtocolBufferException error)
                {
                    throw new FormatException(error.Message, error);
                }
            });
        }

        private static bool TryUnpack<T>(string typeUrl, byte[] bytes,
            [NotNullWhen(true)] out T? message)
            where T : class, IMessage<T>, new()
        {
            T found = new T();
            bool isValid = StoredMessage.TryMergeInto(found, typeUrl, ByteString.CopyFrom(bytes));
            message = isValid ? found : null;
            return message != null;
        }

        private static T Parse<T>(byte[] bytes)
            where T : class, IMessage<T>, new()
        {
            T message = new T();
            message.MergeFrom(bytes);
            return message;
        }
    }
}
