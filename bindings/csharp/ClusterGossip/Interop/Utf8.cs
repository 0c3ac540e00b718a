using System;
using System.Text;

namespace ClusterGossip.Interop
{
    /// <summary>Converts texts between .NET and C.</summary>
    internal static unsafe class Utf8
    {
        /// <summary>
        /// Throws on text or bytes that are not valid, such as half a surrogate pair.
        /// </summary>
        internal static readonly UTF8Encoding Strict = new UTF8Encoding(false, true);

        private const int ShortText = 64;

        /// <summary>Encodes a text with a NUL at its end.</summary>
        internal static byte[] Terminated(string what, string text) =>
            Encode(WithoutNul(what, text) + "\0", what);

        /// <summary>Refuses a text with a NUL, at which C would cut it.</summary>
        internal static string WithoutNul(string what, string text) => text.IndexOf('\0') < 0
            ? text
            : throw Errors.Make(GossipStatus.InvalidArgument, what + " contains a zero byte");

        /// <summary>Encodes a text in a new array.</summary>
        internal static byte[] Encode(string text, string what)
        {
            byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text)];
            Encode(text, bytes, what, GossipStatus.InvalidArgument);
            return bytes;
        }

        /// <summary>Encodes a text at the start of a buffer, and returns its length.</summary>
        internal static int Encode(string text, byte[] buffer, string what, GossipStatus status)
        {
            try
            {
                return Strict.GetBytes(text, 0, text.Length, buffer, 0);
            }
            catch (EncoderFallbackException)
            {
                throw Errors.Make(status, what + " is not valid Unicode");
            }
        }

        /// <summary>Reads a static text of the library; empty for NULL.</summary>
        internal static string FromC(byte* text)
        {
            if (text == null)
            {
                return string.Empty;
            }
            int length = 0;
            while (text[length] != 0)
            {
                length++;
            }
            return String(text, length);
        }

        internal static string String(byte* text, int length)
        {
            if (length == 0)
            {
                return string.Empty;
            }
            if (length <= ShortText)
            {
                // Keys and ids are short and mostly ASCII. On Mono this is several times faster
                // than the general decoder.
                char* characters = stackalloc char[ShortText];
                int index = 0;
                while (index < length && text[index] < 128)
                {
                    characters[index] = (char)text[index];
                    index++;
                }
                if (index == length)
                {
                    return new string(characters, 0, length);
                }
            }
            return Encoding.UTF8.GetString(text, length);
        }
    }

    /// <summary>
    /// Buffers of a thread for native calls. Allocating them for each call would cost more than the
    /// call.
    /// </summary>
    internal sealed class Scratch
    {
        [ThreadStatic]
        private static Scratch? current;

        /// <summary>Reads the results of native calls.</summary>
        internal readonly Packed Reader = new Packed();

        // One for each string parameter of a call. The last is for a string that the caller passes
        // as bytes. Longer strings get their own array.
        private readonly byte[][] buffers =
            { new byte[1024], new byte[1024], new byte[1024], new byte[4096] };

        internal static Scratch Current => current ??= new Scratch();

        /// <summary>Encodes a string for a parameter that takes bytes.</summary>
        internal Bytes Text(string text, string what, GossipStatus status) =>
            Encode(buffers.Length - 1, text, what, status);

        internal Bytes Terminated(int slot, string? text, string what) =>
            text == null ? default : Encode(slot, Utf8.WithoutNul(what, text), what);

        /// <summary>Encodes a string, followed by a NUL that its length does not count.</summary>
        internal Bytes Encode(int slot, string? text, string what,
            GossipStatus status = GossipStatus.InvalidArgument)
        {
            if (text == null)
            {
                return default;
            }
            byte[] bytes = text.Length * 3L < buffers[slot].Length
                ? buffers[slot]
                : new byte[Encoding.UTF8.GetByteCount(text) + 1];
            int length = Utf8.Encode(text, bytes, what, status);
            bytes[length] = 0;
            return new Bytes(bytes, length);
        }
    }
}
