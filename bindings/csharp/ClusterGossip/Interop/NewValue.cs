using System;
using System.Collections;
using System.Globalization;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// A value of any type, as the library takes it. All calls that take an <c>object</c> use it,
    /// so that they accept the same types.
    /// </summary>
    internal readonly struct NewValue
    {
        /// <summary>The type URL of JSON values.</summary>
        internal const string JsonType = "application/json";

        private const string WrapperPrefix = "type.googleapis.com/google.protobuf.";

        internal readonly ValueKind Kind;
        internal readonly byte[] Content;

        /// <summary>Null unless the value is a message.</summary>
        internal readonly string? TypeUrl;

        private NewValue(ValueKind kind, byte[] content, string? typeUrl = null)
        {
            Kind = kind;
            Content = content;
            TypeUrl = typeUrl;
        }

        /// <summary>Encodes a plain value, or else one of a registered type.</summary>
        /// <exception cref="ArgumentException">It cannot be stored, or not exactly.</exception>
        internal static NewValue Of(object value, MessageCodecs codecs)
        {
            switch (value)
            {
                case null:
                    throw new ArgumentNullException(nameof(value));
                case Message message:
                    return new NewValue(ValueKind.Message, message.Value, message.TypeUrl);
                case byte[] bytes:
                    return new NewValue(ValueKind.Bytes, bytes);
                case string text:
                    return new NewValue(ValueKind.Text, Encoded(text));
                case bool truth:
                    return new NewValue(ValueKind.Bool, new[] { truth ? (byte)1 : (byte)0 });
                case decimal number:
                    return Of(Numbers.Stored(number), codecs);
                case ulong number:
                    return Of(Numbers.Signed(number), codecs);
                case float number:
                    return Of((double)number, codecs);
                case double number:
                    return new NewValue(ValueKind.Double, BitConverter.GetBytes(number));
            }
            if (value is Enum || Numbers.IsNumber(value.GetType()))
            {
                return new NewValue(ValueKind.Int,
                    BitConverter.GetBytes(Convert.ToInt64(value, CultureInfo.InvariantCulture)));
            }
            if (Json.IsObject(value) || value is IList)
            {
                try
                {
                    return new NewValue(ValueKind.Json, PlainJson(value, codecs));
                }
                catch (ArgumentException) when (codecs.IsRegistered(value.GetType()))
                {
                    // Only its own encoder can write the items.
                }
            }
            return Of(codecs.Encode(value, out _) ?? Conversions.ToPlain(value)
                ?? throw new ArgumentException("a value of type " + value.GetType().Name
                    + " cannot be stored: see MessageTypes.Register", nameof(value)), codecs);
        }

        /// <summary>Encodes a value as JSON, also one of a type from RegisterJson.</summary>
        internal static byte[] JsonOf(object value, MessageCodecs codecs)
        {
            try
            {
                return PlainJson(value, codecs);
            }
            catch (ArgumentException)
            {
                if (codecs.Encode(value, out bool isJson) is Message message && isJson)
                {
                    return message.Value;
                }
                throw;
            }
        }

        /// <summary>The value as it is read after a write, without a node.</summary>
        internal StoredValue ToStored(MessageCodecs codecs)
        {
            ProtoWriter writer = new ProtoWriter();
            long number = Kind switch
            {
                ValueKind.Text => Content.Length,
                ValueKind.Bool => Content[0],
                ValueKind.Int => BitConverter.ToInt64(Content, 0),
                ValueKind.Double => BitConverter.ToInt64(Content, 0),
                _ => 0,
            };
            switch (Kind)
            {
                case ValueKind.Text:
                    writer.Text(1, Utf8.Strict.GetString(Content));
                    return Wrapped("StringValue", writer.ToArray(), number, codecs);
                case ValueKind.Bool:
                case ValueKind.Int:
                    writer.Int64(1, number);
                    return Wrapped(Kind == ValueKind.Int ? "Int64Value" : "BoolValue",
                        writer.ToArray(), number, codecs);
                case ValueKind.Double:
                    // Field 1 with 64 bits, the lowest byte first.
                    byte[] raw = { 9, 0, 0, 0, 0, 0, 0, 0, 0 };
                    for (int index = 0; index < sizeof(double); index++)
                    {
                        raw[index + 1] = unchecked((byte)(number >> (8 * index)));
                    }
                    return Wrapped("DoubleValue", raw, number, codecs);
                default:
                    string type = Kind == ValueKind.Json ? JsonType : TypeUrl ?? string.Empty;
                    ValueKind kind = type == JsonType ? ValueKind.Json
                        : type.Length == 0 ? ValueKind.Bytes : Kind;
                    return new StoredValue(kind, type, (byte[])Content.Clone(), 0, 0, codecs);
            }
        }

        private StoredValue Wrapped(string name, byte[] raw, long number, MessageCodecs codecs)
        {
            // Protobuf writes no bytes for a default value.
            raw = number == 0 ? Array.Empty<byte>() : raw;
            int textAt = Kind == ValueKind.Text ? raw.Length - Content.Length : 0;
            return new StoredValue(Kind, WrapperPrefix + name, raw, number, textAt, codecs);
        }

        // The encoder of a registered type takes precedence over a conversion of its items.
        private static byte[] PlainJson(object? value, MessageCodecs codecs) => Encoded(Json.Write(
            value, value != null && codecs.IsRegistered(value.GetType()) ? null : codecs));

        private static byte[] Encoded(string text) => Utf8.Encode(text, "the text");
    }
}
