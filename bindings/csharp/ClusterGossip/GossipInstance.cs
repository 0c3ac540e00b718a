using System.Collections.Generic;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>One member's endpoint of a service, as it was when it was read.</summary>
    public sealed class GossipInstance
    {
        internal GossipInstance(Row row)
        {
            List<string> texts = row.Texts;
            (Url, Member, Name, Zone, State) = (texts[0], texts[1], texts[2], texts[3], texts[4]);
            Dictionary<string, string> tags = new Dictionary<string, string>();
            for (int at = 5; at < texts.Count; at += 2)
            {
                tags[texts[at]] = texts[at + 1];
            }
            Tags = tags;
        }

        /// <summary>The endpoint. Workers that share a port have the same URL.</summary>
        public string Url { get; }

        /// <summary>The member's ID, which leads to its entries.</summary>
        public string Member { get; }

        /// <summary>The member's display name.</summary>
        public string Name { get; }

        /// <summary>The member's zone, or an empty string.</summary>
        public string Zone { get; }

        /// <summary>The member's tags, including <c>zone</c>.</summary>
        public IReadOnlyDictionary<string, string> Tags { get; }

        /// <summary>
        /// <c>healthy</c>, or while the client fails open <c>failing</c>, <c>unresponsive</c> or
        /// <c>unreachable</c>.
        /// </summary>
        public string State { get; }
    }
}
