using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Values of the program's own types.</content>
    public sealed partial class Node
    {
        /// <summary>
        /// The types that only this node, its entries and its changes know. They come before those
        /// of <see cref="MessageTypes"/>.
        /// </summary>
        public MessageCodecs Codecs { get; } = new MessageCodecs(MessageTypes.Shared);

        /// <summary>
        /// Sets one of this node's entries to a value of any type that <see cref="GetValues{T}"/>
        /// reads: a plain one, or one that is registered in <see cref="Codecs"/> or
        /// <see cref="MessageTypes"/>. Never waits for the network.
        /// </summary>
        /// <typeparam name="T">The type.</typeparam>
        /// <param name="key">
        /// 1 to 255 bytes of UTF-8 that do not begin with <c>cluster:</c>.
        /// </param>
        /// <param name="value">The value.</param>
        /// <param name="ttl">Time to live, after which the entry is deleted; null: never.</param>
        /// <param name="ifChanged">
        /// Write nothing if the entry already has this type and value, and neither has a time to
        /// live.
        /// </param>
        /// <returns>The entry's sequence number.</returns>
        /// <exception cref="NotSupportedException">The type is not registered.</exception>
        /// <exception cref="GossipException">
        /// As for <see cref="Set(string, byte[], TimeSpan?, bool)"/>.
        /// </exception>
        public ulong SetValue<T>(string key, T value, TimeSpan? ttl = null, bool ifChanged = false)
        {
            NotNull(value);
            if (Codecs.IsRegistered(typeof(T)))
            {
                return Set(key, Codecs.ToMessage(value), ttl, ifChanged);
            }
            Codecs.CheckCanRead(typeof(T));
            return SetAny(key, value!, ttl, ifChanged);
        }

        /// <summary>Refuses a character, which would become a number. Use a string.</summary>
        /// <param name="key">The key.</param>
        /// <param name="value">The character.</param>
        /// <returns>Nothing.</returns>
        [Obsolete("A character would become a number. Use a string.", true)]
        public ulong Set(string key, char value) => throw new NotSupportedException();

        /// <summary>
        /// Reads the values of all present members under a key. Values that cannot be read as the
        /// type are left out, and the node warns.
        /// </summary>
        /// <typeparam name="T">The type, as for <see cref="Entry.As{T}"/>.</typeparam>
        /// <param name="key">The key.</param>
        /// <returns>Values by member id.</returns>
        /// <exception cref="NotSupportedException">The type is not registered.</exception>
        /// <exception cref="GossipKeyException">The key is not valid.</exception>
        public IReadOnlyDictionary<string, T> GetValues<T>(string key)
        {
            Codecs.CheckCanRead(typeof(T));
            Dictionary<string, T> found = new Dictionary<string, T>(StringComparer.Ordinal);
            foreach (Entry entry in Read(null, key, 0))
            {
                if (AsValue(entry, out T value) != null)
                {
                    found[entry.Member] = value;
                }
            }
            return found;
        }

        /// <summary>
        /// Reports that you ignore a member's entry, because it has the wrong type or cannot be
        /// parsed. The node warns once per key and type, so you can call this on every read.
        /// </summary>
        /// <param name="entry">The entry.</param>
        /// <param name="expected">Completes "the application expects".</param>
        public void Reject(Entry entry, string expected)
        {
            _ = entry ?? throw new ArgumentNullException(nameof(entry));
            // Fails only if the node was closed meanwhile.
            _ = TryCalls.gossip_reject(this, entry.Member, entry.Key, entry.Seq, expected);
        }

        /// <summary>Reads the value of one present member under a key.</summary>
        /// <typeparam name="T">The type, as for <see cref="Entry.As{T}"/>.</typeparam>
        /// <param name="member">The member's id.</param>
        /// <param name="key">The key.</param>
        /// <param name="value">The value.</param>
        /// <returns>
        /// False if there is no entry, or if it cannot be read as the type.
        /// </returns>
        /// <exception cref="NotSupportedException">The type is not registered.</exception>
        /// <exception cref="GossipKeyException">The key is not valid.</exception>
        public bool TryGetValue<T>(string member, string key, [MaybeNullWhen(false)] out T value)
        {
            Codecs.CheckCanRead(typeof(T));
            Entry? entry = Get(member, key);
            if (entry != null)
            {
                return AsValue(entry, out value) != null;
            }
            value = default!;
            return false;
        }
    }
}
