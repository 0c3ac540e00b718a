using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.ComponentModel;
using System.Globalization;
using System.Linq;
using System.Text;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Metrics.</content>
    public sealed partial class Node
    {
        private readonly ConcurrentQueue<Func<MetricSample>> gauges =
            new ConcurrentQueue<Func<MetricSample>>();

        /// <summary>Exports the metrics of several nodes as one text for Prometheus.</summary>
        /// <param name="nodes">
        /// The nodes by the value of their label <c>node</c>. Choose values that survive a restart.
        /// </param>
        /// <returns>The text, which describes each family once.</returns>
        public static string MetricsText(IReadOnlyDictionary<string, Node> nodes)
        {
            _ = nodes ?? throw new ArgumentNullException(nameof(nodes));
            var samples = nodes.SelectMany(
                each => each.Value.MetricSamples(), (each, sample) => new { each.Key, sample });
            StringBuilder text = new StringBuilder();
            foreach (var family in samples.GroupBy(each => each.sample.Family))
            {
                text.Append(family.First().sample.Head());
                text.Append(string.Concat(family.Select(each => each.sample.Line(each.Key))));
            }
            return text.ToString();
        }

        /// <summary>Exports the metrics in the text format of Prometheus.</summary>
        /// <returns>The text.</returns>
        public string MetricsText() =>
            Encoding.UTF8.GetString(Calls.gossip_metrics(this, Constants.FormatPrometheus))
            + string.Concat(gauges.Select(read => read().UnlabeledText()));

        /// <summary>
        /// Exports the metrics with the names and labels of <see cref="MetricsText()"/>.
        /// </summary>
        /// <returns>All series, read at one time.</returns>
        public IReadOnlyList<MetricSample> MetricSamples() =>
            Calls.gossip_metrics_series(this).Select(row => new MetricSample(row.Texts))
                .Concat(gauges.Select(read => read())).ToList();

        /// <summary>
        /// Adds a gauge of the hosting package to <see cref="MetricsText()"/> and
        /// <see cref="MetricSamples"/>. Not intended for applications.
        /// </summary>
        [EditorBrowsable(EditorBrowsableState.Never)]
        public void AddGauge(string name, string help, Func<long> read) =>
            gauges.Enqueue(() => new MetricSample(new List<string>
            {
                name, name, "gauge", help, read().ToString(CultureInfo.InvariantCulture),
            }));

        /// <summary>
        /// Exports counters and gauges under short names without labels, such as
        /// <c>datagrams_sent</c>. <see cref="MetricSamples"/> has the names of Prometheus.
        /// </summary>
        /// <returns>Numbers by name.</returns>
        public IReadOnlyDictionary<string, double> Metrics() =>
            Calls.gossip_metrics_get(this)
                .ToDictionary(row => row.First, row => (double)row.Number);
    }
}
