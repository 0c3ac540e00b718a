using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace ClusterGossip
{
    /// <summary>One series of <see cref="Node.MetricSamples"/> with its value. Immutable.</summary>
    public sealed class MetricSample
    {
        /// <summary>Reads a row of <c>gossip_metrics_series</c>.</summary>
        internal MetricSample(List<string> columns)
        {
            Name = columns[0];
            Family = columns[1];
            Type = columns[2];
            Help = columns[3];
            Value = double.Parse(columns[4], CultureInfo.InvariantCulture);
            var labels = new Dictionary<string, string>(StringComparer.Ordinal);
            for (int at = 5; at < columns.Count; at += 2)
            {
                labels[columns[at]] = columns[at + 1];
            }
            Labels = labels;
        }

        /// <summary>The name, for example <c>cluster_gossip_datagrams_total</c>.</summary>
        public string Name { get; }

        /// <summary>The name without the ending that the series of a histogram have.</summary>
        public string Family { get; }

        /// <summary>The family's type: <c>counter</c>, <c>gauge</c> or <c>histogram</c>.</summary>
        public string Type { get; }

        /// <summary>The family's meaning, for people.</summary>
        public string Help { get; }

        /// <summary>The labels, for example <c>direction</c> with the value <c>sent</c>.</summary>
        public IReadOnlyDictionary<string, string> Labels { get; }

        /// <summary>The value.</summary>
        public double Value { get; }

        /// <summary>The lines that describe the family in the text for Prometheus.</summary>
        internal string Head() => $"# HELP {Family} {Help}\n# TYPE {Family} {Type}\n";

        /// <summary>The whole text of a family that has one series without labels.</summary>
        internal string UnlabeledText() =>
            Head() + Name + " " + Value.ToString("R", CultureInfo.InvariantCulture) + "\n";

        /// <summary>The line of the series, with the added label <c>node</c>.</summary>
        internal string Line(string node)
        {
            var labels = Labels.Select(each => "," + each.Key + "=" + Quoted(each.Value));
            string value = Value.ToString("R", CultureInfo.InvariantCulture);
            return Name + "{node=" + Quoted(node) + string.Concat(labels) + "} " + value + "\n";
        }

        private static string Quoted(string value) =>
            "\"" + value.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n") + "\"";
    }
}
