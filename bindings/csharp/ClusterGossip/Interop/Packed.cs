using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Reads the packed form of events, entries and members (<c>docs/protocol/packed.md</c>).
    /// <c>Record.cs</c> has the layout of a record, and calls the conversions here.
    /// </summary>
    internal sealed unsafe partial class Packed
    {
        private static readonly byte[] NoBytes = Array.Empty<byte>();

        // Most records of a batch have the type URL, and often the member, of the previous one.
        // They share its strings.
        private string lastMember = string.Empty;
        private string lastTypeUrl = string.Empty;

        private static Packed Current => Scratch.Current.Reader;

        /// <summary>Reads a list of entries, which stays.</summary>
        internal static List<Entry> Read(IntPtr list, MessageCodecs codecs)
        {
            UIntPtr length;
            byte* at = Found(Native.gossip_entries_packed(list, &length));
            return Entries(at, at + (ulong)length, codecs);
        }

        internal static List<Entry> Entries(byte* at, byte* end, MessageCodecs codecs)
        {
            Packed reader = Current;
            List<Entry> found = new List<Entry>(1);
            for (; at < end; at += Size(at, end))
            {
                reader.Locate(at, end);
                string key = Utf8.String(reader.KeyAt, reader.KeyLength);
                found.Add(new Entry(at, reader, reader.MemberId(), key, reader.Value(at, codecs)));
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
                    entry = new Entry(at, this, owner, name, Value(at, codecs));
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

        internal static List<Change> Events(byte* at, byte* end, MessageCodecs codecs)
        {
            List<Change> found = new List<Change>();
            for (; at < end; at += Size(at, end))
            {
                found.Add(Current.Change(at, end, codecs, true));
            }
            return found;
        }

        /// <summary>Reads a list of members.</summary>
        internal static List<GossipMember> Members(byte* at, byte* end)
        {
            Packed reader = Current;
            List<GossipMember> found = new List<GossipMember>();
            for (; at < end; at += Size(at, end))
            {
                reader.Locate(at, end);
                found.Add(new GossipMember(at, reader, reader.MemberId()));
            }
            return found;
        }

        /// <summary>Reads the topology of a node.</summary>
        internal static Topology Topology(byte* at, byte* end) =>
            Current.Change(at, end, MessageTypes.Shared, true).Topology!;

        /// <summary>
        /// Reads the members of a topology from the value of its record. The kind of each says what
        /// has happened to it.
        /// </summary>
        private Topology TopologyOf(byte* record)
        {
            Topology topology = new Topology(SeqOf(record), Utf8.String(TextAt, TextLength));
            byte* end = ValueAt + ValueLength;
            // Reading a member moves the positions of this record's texts.
            for (byte* at = ValueAt; at < end; at += Size(at, end))
            {
                Locate(at, end);
                topology.Add((ChangeKind)KindOf(at), new GossipMember(at, this, MemberId()));
            }
            return topology;
        }

        /// <summary>Checks that there was memory for the packed form of a list.</summary>
        internal static byte* Found(byte* packed)
        {
            if (packed == null)
            {
                throw new OutOfMemoryException("Out of memory while reading a native list.");
            }
            return packed;
        }

        /// <summary>The size of a record, which is checked.</summary>
        internal static long Size(byte* record, byte* end)
        {
            long room = end - record;
            long size = room < HeadLength ? 0 : SizeOf(record);
            return size < HeadLength || size > room ? throw Malformed() : size;
        }

        /// <summary>Copies the bytes that a call has returned.</summary>
        internal static byte[] Bytes(byte* at, byte* end) => Copy(at, checked((int)(end - at)));

        /// <summary>Reads the event in a record, if wanted without its value.</summary>
        internal Change Change(byte* record, byte* end, MessageCodecs codecs, bool withValue)
        {
            Locate(record, end);
            ChangeKind kind = (ChangeKind)KindOf(record);
            GossipMember? info = null;
            Topology? topology = null;
            if ((kind & ChangeKind.Members) != 0)
            {
                info = new GossipMember(record, this, MemberId());
                // Key, text and value were the member's name, address and tags.
                KeyLength = TextLength = 0;
                withValue = false;
            }
            else if (kind == ChangeKind.Topology)
            {
                topology = TopologyOf(record);
                Locate(record, end);
            }
            StoredValue stored = withValue
                ? Value(record, codecs)
                : new StoredValue(ValueKind.None, string.Empty, NoBytes, 0, 0, codecs);
            return new Change(record, this, MemberId(), Utf8.String(KeyAt, KeyLength), stored)
            {
                Info = info,
                Topology = topology,
            };
        }

        /// <summary>Reads lines of <c>name=value</c>.</summary>
        internal static Dictionary<string, string> Tags(byte* lines, int length)
        {
            Dictionary<string, string> tags =
                new Dictionary<string, string>(StringComparer.Ordinal);
            if (length != 0)
            {
                foreach (string line in Utf8.String(lines, length).Split('\n'))
                {
                    int sign = line.IndexOf('=');
                    if (sign >= 0)
                    {
                        tags[line.Substring(0, sign)] = line.Substring(sign + 1);
                    }
                }
            }
            return tags;
        }

        private StoredValue Value(byte* record, MessageCodecs codecs)
        {
            lastTypeUrl = Shared(lastTypeUrl, TypeUrlAt, TypeUrlLength);
            return new StoredValue((ValueKind)ValueKindOf(record), lastTypeUrl,
                Copy(ValueAt, ValueLength), NumberOf(record), (int)PlainOffOf(record), codecs);
        }

        private string MemberId() => lastMember = Shared(lastMember, MemberAt, MemberLength);

        /// <summary>Takes a length from the bytes that are left of a record.</summary>
        private static int Length(uint length, ref long rest)
        {
            rest -= length;
            return rest < 0 ? throw Malformed() : (int)length;
        }

        private static InvalidOperationException Malformed() =>
            new InvalidOperationException("the library returned a malformed packed record");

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

        internal static byte[] Copy(byte* data, int length)
        {
            if (length == 0)
            {
                return NoBytes;
            }
            byte[] copy = new byte[length];
            Marshal.Copy((IntPtr)data, copy, 0, length);
            return copy;
        }

        internal static TimeSpan Milliseconds(long count) =>
            TimeSpan.FromTicks(count * TimeSpan.TicksPerMillisecond);

        internal static TimeSpan? Microseconds(long count) => count < 0
            ? (TimeSpan?)null
            : TimeSpan.FromTicks(count * (TimeSpan.TicksPerMillisecond / 1000));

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
