using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Reads the packed form of events, entries and members (<c>docs/protocol/packed.md</c>). A
    /// record has a head of little-endian numbers, followed by texts. Later versions may append
    /// fields to the head, so the record itself gives the position of its texts.
    /// </summary>
    internal sealed unsafe class Packed
    {
        private const int SizeAt = 0, HeadAt = 4, KindAt = 8, StatusAt = 12, TagAt = 16,
            ConflatedAt = 40, SeqAt = 48, GenerationAt = 56;
        private const int AgeAt = 64, NumberAt = 72, CodeAt = 80, ValueKindAt = 84,
            MemberLengthAt = 88, KeyLengthAt = 92;
        private const int TypeUrlLengthAt = 96, ValueLengthAt = 100, TextLengthAt = 104,
            PlainOffsetAt = 108, HeadLength = 112;

        private static readonly byte[] NoBytes = Array.Empty<byte>();

        // Most records of a batch have the type URL, and often the member, of the previous one.
        // They share its strings.
        private string lastMember = string.Empty;
        private string lastTypeUrl = string.Empty;

        // Positions of the texts and the value of the current record.
        private byte* member, key, typeUrl, value, text;
        private int memberLength, keyLength, typeUrlLength, valueLength, textLength;

        private static Packed Current => Scratch.Current.Reader;

        /// <summary>Reads a list of entries and frees it.</summary>
        internal static List<Entry> Entries(IntPtr list, MessageCodecs codecs)
        {
            try
            {
                return Read(list, codecs);
            }
            finally
            {
                Native.gossip_entries_free(list);
            }
        }

        /// <summary>Reads a list of entries, which stays.</summary>
        internal static List<Entry> Read(IntPtr list, MessageCodecs codecs)
        {
            UIntPtr length;
            byte* at = Found(Native.gossip_entries_packed(list, &length));
            byte* end = at + (ulong)length;
            Packed reader = Current;
            List<Entry> found = new List<Entry>(1);
            for (; at < end; at += SizeOf(at, end))
            {
                reader.Locate(at, end);
                string key = Utf8.String(reader.key, reader.keyLength);
                found.Add(reader.Entry(at, reader.MemberId(), key, codecs));
            }
            return found;
        }

        /// <summary>
        /// Reads a list of at most one entry, whose member and key are known, and frees it.
        /// </summary>
        internal Entry? Single(IntPtr list, string owner, string name, MessageCodecs codecs)
        {
            // No finally block, because native calls cost more in there.
            UIntPtr length;
            byte* at = Native.gossip_entries_packed(list, &length);
            Entry? entry = null;
            try
            {
                byte* end = Found(at) + (ulong)length;
                if (at < end)
                {
                    Locate(at, end);
                    entry = Entry(at, owner, name, codecs);
                }
            }
            catch
            {
                Native.gossip_entries_free(list);
                throw;
            }
            Native.gossip_entries_free(list);
            return entry;
        }

        /// <summary>Reads a list of members and frees it.</summary>
        internal static List<GossipMember> Members(IntPtr list)
        {
            try
            {
                UIntPtr length;
                byte* at = Found(Native.gossip_members_packed(list, &length));
                byte* end = at + (ulong)length;
                Packed reader = Current;
                List<GossipMember> found = new List<GossipMember>();
                for (; at < end; at += SizeOf(at, end))
                {
                    reader.Locate(at, end);
                    found.Add(reader.Member(at));
                }
                return found;
            }
            finally
            {
                Native.gossip_members_free(list);
            }
        }

        /// <summary>Reads the topology of a node and frees it.</summary>
        internal static Topology Topology(IntPtr topology)
        {
            try
            {
                UIntPtr length;
                byte* at = Found(Native.gossip_topology_packed(topology, &length));
                return Current.Change(at, at + (ulong)length, MessageTypes.Shared, true).Topology!;
            }
            finally
            {
                Native.gossip_topology_free(topology);
            }
        }

        /// <summary>
        /// Reads the members of a topology from the value of its record. The kind of each says what
        /// has happened to it.
        /// </summary>
        private Topology TopologyOf(byte* record)
        {
            Topology topology =
                new Topology(U64(record + SeqAt), Utf8.String(text, textLength));
            byte* end = value + valueLength;
            // Reading a member moves the positions of this record's texts.
            for (byte* at = value; at < end; at += SizeOf(at, end))
            {
                Locate(at, end);
                topology.Add(KindOf(at), Member(at));
            }
            return topology;
        }

        /// <summary>Checks that there was memory for the packed form of a list.</summary>
        internal static byte* Found(byte* packed)
        {
            if (packed == null)
            {
                throw new OutOfMemoryException("There is no memory for a list of the library.");
            }
            return packed;
        }

        /// <summary>The kind of the event in a record.</summary>
        internal static ChangeKind KindOf(byte* record) => (ChangeKind)U32(record + KindAt);

        /// <summary>The code of the event in a record.</summary>
        internal static int CodeOf(byte* record) => (int)U32(record + CodeAt);

        /// <summary>The tag of the event in a record.</summary>
        internal static ulong TagOf(byte* record) => U64(record + TagAt);

        /// <summary>The size of a record, which is checked.</summary>
        internal static long SizeOf(byte* record, byte* end)
        {
            long room = end - record;
            long size = room < HeadLength ? 0 : U32(record + SizeAt);
            if (size < HeadLength || size > room)
            {
                throw new InvalidOperationException(
                    "a packed record of the library is not well-formed");
            }
            return size;
        }

        /// <summary>Copies the bytes that a call has returned, and frees them.</summary>
        internal static byte[] Bytes(IntPtr bytes)
        {
            try
            {
                UIntPtr length;
                byte* data = Native.gossip_bytes_data(bytes, &length);
                return Copy(data, checked((int)(ulong)length));
            }
            finally
            {
                Native.gossip_bytes_free(bytes);
            }
        }

        private Entry Entry(byte* record, string owner, string name, MessageCodecs codecs)
        {
            return new Entry(
                owner,
                name,
                Value(record, codecs),
                U64(record + SeqAt),
                U64(record + GenerationAt),
                Milliseconds((long)U64(record + AgeAt)),
                (MemberStatus)(int)U32(record + StatusAt),
                U32(record + CodeAt) == 1);
        }

        /// <summary>Reads the event in a record, if wanted without its value.</summary>
        internal Change Change(byte* record, byte* end, MessageCodecs codecs, bool withValue)
        {
            Locate(record, end);
            ChangeKind kind = KindOf(record);
            bool aboutMember = (kind & ChangeKind.Members) != 0;
            Topology? topology = null;
            if (kind == ChangeKind.Topology)
            {
                topology = TopologyOf(record);
                Locate(record, end);
            }
            return new Change(
                kind,
                MemberId(),
                // In changes about members, the key is the member's name.
                aboutMember ? string.Empty : Utf8.String(key, keyLength),
                // In changes about members, the bytes of the value hold the tags.
                aboutMember || !withValue
                    ? new StoredValue(ValueKind.None, string.Empty, NoBytes, 0, 0, codecs)
                    : Value(record, codecs),
                U64(record + SeqAt),
                U64(record + GenerationAt),
                Milliseconds((long)U64(record + AgeAt)),
                (MemberStatus)(int)U32(record + StatusAt),
                U64(record + ConflatedAt),
                CodeOf(record),
                aboutMember ? string.Empty : Utf8.String(text, textLength),
                aboutMember ? Member(record) : null,
                TagOf(record),
                topology);
        }

        private GossipMember Member(byte* record)
        {
            Dictionary<string, string> tags =
                new Dictionary<string, string>(StringComparer.Ordinal);
            if (valueLength != 0)
            {
                foreach (string line in Utf8.String(value, valueLength).Split('\n'))
                {
                    int sign = line.IndexOf('=');
                    if (sign >= 0)
                    {
                        tags[line.Substring(0, sign)] = line.Substring(sign + 1);
                    }
                }
            }
            long microseconds = (long)U64(record + NumberAt);
            return new GossipMember(
                MemberId(),
                Utf8.String(key, keyLength),
                U64(record + GenerationAt),
                Utf8.String(text, textLength),
                (MemberStatus)(int)U32(record + StatusAt),
                U32(record + CodeAt) == 1,
                Milliseconds((long)U64(record + AgeAt)),
                microseconds < 0
                    ? (TimeSpan?)null
                    : TimeSpan.FromTicks(microseconds * (TimeSpan.TicksPerMillisecond / 1000)),
                tags);
        }

        private StoredValue Value(byte* record, MessageCodecs codecs)
        {
            ValueKind kind = (ValueKind)U32(record + ValueKindAt);
            lastTypeUrl = Shared(lastTypeUrl, typeUrl, typeUrlLength);
            return new StoredValue(
                kind, lastTypeUrl, Copy(value, valueLength), (long)U64(record + NumberAt),
                (int)U32(record + PlainOffsetAt), codecs);
        }

        private string MemberId() => lastMember = Shared(lastMember, member, memberLength);

        /// <summary>
        /// Finds the texts of a record and checks that they are inside it, because they are read
        /// through pointers.
        /// </summary>
        private void Locate(byte* record, byte* end)
        {
            long size = SizeOf(record, end);
            long head = U32(record + HeadAt);
            if (head < HeadLength || head > size)
            {
                throw new InvalidOperationException(
                    "a packed record of the library is not well-formed");
            }
            long rest = size - head;
            memberLength = Length(record + MemberLengthAt, ref rest);
            keyLength = Length(record + KeyLengthAt, ref rest);
            typeUrlLength = Length(record + TypeUrlLengthAt, ref rest);
            valueLength = Length(record + ValueLengthAt, ref rest);
            textLength = Length(record + TextLengthAt, ref rest);
            member = record + head;
            key = member + memberLength;
            typeUrl = key + keyLength;
            value = typeUrl + typeUrlLength;
            text = value + valueLength;
        }

        private static int Length(byte* field, ref long rest)
        {
            long length = U32(field);
            rest -= length;
            if (rest < 0)
            {
                throw new InvalidOperationException(
                    "a packed record of the library is not well-formed");
            }
            return (int)length;
        }

        /// <summary>Returns the text as a string: the previous one if it is equal.</summary>
        private static string Shared(string last, byte* text, int length)
        {
            if (last.Length != length)
            {
                return Utf8.String(text, length);
            }
            for (int index = 0; index < length; index++)
            {
                // Compare only ASCII, where a byte is a character.
                if (last[index] != text[index] || text[index] >= 128)
                {
                    return Utf8.String(text, length);
                }
            }
            return last;
        }

        private static byte[] Copy(byte* data, int length)
        {
            if (length == 0)
            {
                return NoBytes;
            }
            byte[] copy = new byte[length];
            Marshal.Copy((IntPtr)data, copy, 0, length);
            return copy;
        }

        private static TimeSpan Milliseconds(long count) =>
            TimeSpan.FromTicks(count * TimeSpan.TicksPerMillisecond);

        private static uint U32(byte* at)
        {
            return BitConverter.IsLittleEndian
                ? *(uint*)at
                : (uint)(at[0] | (at[1] << 8) | (at[2] << 16) | (at[3] << 24));
        }

        private static ulong U64(byte* at) =>
            BitConverter.IsLittleEndian ? *(ulong*)at : U32(at) | ((ulong)U32(at + 4) << 32);
    }
}
