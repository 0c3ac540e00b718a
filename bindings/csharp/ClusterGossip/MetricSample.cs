using System.Collections.Generic;

namespace ClusterGossip
{
    /// <summary>One series of <see cref="Node.MetricSamples"/> with its value. Immutable.</summary>
    public sealed class MetricSample
    {
        internal MetricSample()
        {
        }

        /// <summary>The name, for example <c>cluster_gossip_datagrams_total</c>.</summary>
        public string Name { get; internal set; } = string.Empty;

        /// <summary>The name without the ending that the series of a histogram have.</summary>
        public string Family { get; internal set; } = string.Empty;

        /// <summary>The family's type: <c>counter</c>, <c>gauge</c> or <c>histogram</c>.</summary>
        public string Type { get; internal set; } = string.Empty;

        /// <summary>The family's meaning, for people.</summary>
        public string Help { get; internal set; } = string.Empty;

        /// <summary>The labels, for example <c>direction</c> with the value <c>sent</c>.</summary>
        public IReadOnlyDictionary<string, string> Labels { get; internal set; } = null!;

        /// <summary>The value.</summary>
        public double Value { get; internal set; }
    }
}
