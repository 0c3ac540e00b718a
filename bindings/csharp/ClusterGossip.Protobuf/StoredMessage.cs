using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace ClusterGossip.Protobuf
{
    /// <summary>Decodes the type URL and bytes of a stored value.</summary>
    internal static class StoredMessage
    {
        /// <summary>
        /// A message inside a nested <see cref="Any"/> counts as its own type, and every message
        /// can be read as <see cref="Any"/>.
        /// </summary>
        /// <returns>False if the value has another type or its bytes are not valid.</returns>
        internal static bool TryMergeInto(IMessage message, string typeUrl, ByteString value)
        {
            string stored = Any.GetTypeName(typeUrl), wanted = message.Descriptor.FullName;
            try
            {
                if (stored == wanted || typeUrl == wanted)
                {
                    message.MergeFrom(value);
                    return true;
                }
                if (message is Any packed && typeUrl.Length > 0)
                {
                    packed.TypeUrl = typeUrl;
                    packed.Value = value;
                    return true;
                }
                if (stored != Any.Descriptor.FullName)
                {
                    return false;
                }
                Any nested = Any.Parser.ParseFrom(value);
                if (Any.GetTypeName(nested.TypeUrl) != wanted)
                {
                    return false;
                }
                message.MergeFrom(nested.Value);
                return true;
            }
            catch (InvalidProtocolBufferException)
            {
                return false;
            }
        }
    }
}
