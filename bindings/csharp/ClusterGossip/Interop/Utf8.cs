using System;
using System.Diagnostics.CodeAnalysis;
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

        /// <summary>Encodes a text with a NUL at its end. Null stays null.</summary>
        [return: NotNullIfNotNull("text")]
        internal static byte[]? Terminated(string what, string? text)
        {
            if (text == null)
            {
                return null;
            }
            if (text.IndexOf('\0') >= 0)
            {
                throw Errors.Make(GossipStatus.InvalidArgument, what + " contains a zero byte");
            }
            try
            {
                byte[] bytes = new byte[Strict.GetByteCount(text) + 1];
                Strict.GetBytes(text, 0, text.Length, bytes, 0);
                return bytes;
            }
            catch (EncoderFallbackException)
            {
                throw Errors.Make(GossipStatus.InvalidArgument, what + " is not valid Unicode");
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

        /// <summary>The errbuf of native calls.</summary>
        internal readonly byte[] Error = new byte[Constants.Errbuf];

        /// <summary>Reads the results of native calls.</summary>
        internal readonly Packed Reader = new Packed();

        // Keys and ids have at most 255 bytes. Longer ones get their own array, and the library
        // refuses them.
        private readonly byte[] key = new byte[1024];
        private readonly byte[] text = new byte[4096];

        internal static Scratch Current => current ??= new Scratch();

        /// <summary>Encodes a key at the beginning of the returned array.</summary>
        internal byte[] Key(string key, out int length)
        {
            if (key == null)
            {
                throw new ArgumentNullException(nameof(key));
            }
            return Encode(key, this.key, GossipStatus.InvalidKey, "the key", out length);
        }

        /// <summary>Encodes a text value at the beginning of the returned array.</summary>
        internal byte[] Text(string value, out int length) =>
            Encode(value, text, GossipStatus.InvalidArgument, "the text", out length);

        /// <summary>Encodes a member id with its NUL in the buffer for texts.</summary>
        internal byte[] Member(string member)
        {
            if (member.IndexOf('\0') >= 0)
            {
                throw Errors.Make(GossipStatus.InvalidArgument,
                    "the member's id contains a zero byte");
            }
            byte[] bytes =
                Encode(member, text, GossipStatus.InvalidArgument, "the member's id",
                    out int length);
            if (length < bytes.Length)
            {
                bytes[length] = 0;
                return bytes;
            }
            byte[] longer = new byte[length + 1];
            Buffer.BlockCopy(bytes, 0, longer, 0, length);
            return longer;
        }

        /// <summary>The error message of the last failed call.</summary>
        internal string ErrorText()
        {
            int end = Array.IndexOf(Error, (byte)0);
            return Encoding.UTF8.GetString(Error, 0, end < 0 ? Error.Length : end);
        }

        private static byte[] Encode(string text, byte[] buffer, GossipStatus status, string what,
            out int length)
        {
            try
            {
                byte[] bytes = text.Length * 3 <= buffer.Length
                    ? buffer
                    : new byte[Math.Max(1, Utf8.Strict.GetByteCount(text))];
                length = Utf8.Strict.GetBytes(text, 0, text.Length, bytes, 0);
                return bytes;
            }
            catch (EncoderFallbackException)
            {
                throw Errors.Make(status, what + " is not valid Unicode");
            }
        }
    }
}
