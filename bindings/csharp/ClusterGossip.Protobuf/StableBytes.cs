using System.Reflection;
using Google.Protobuf;

namespace ClusterGossip.Protobuf
{
    /// <summary>Encodes equal messages as equal bytes, which a consensus compares.</summary>
    internal static class StableBytes
    {
        // The oldest supported versions of Google.Protobuf lack it, and cannot sort maps.
        private static readonly PropertyInfo? Deterministic =
            typeof(CodedOutputStream).GetProperty("Deterministic");

        /// <summary>Encodes a message, with its maps sorted if Google.Protobuf can.</summary>
        internal static byte[] Of(IMessage message)
        {
            byte[] bytes = new byte[message.CalculateSize()];
            using (CodedOutputStream output = new CodedOutputStream(bytes))
            {
                Deterministic?.SetValue(output, true);
                message.WriteTo(output);
                output.CheckNoSpaceLeft();
            }
            return bytes;
        }
    }
}
