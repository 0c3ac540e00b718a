using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Linq;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>
    /// The counters and gauges of a node as instruments, with the names and labels of
    /// <see cref="Node.MetricsText()"/>. .NET has no observable histograms.
    /// </summary>
    internal sealed class NodeMeter : IDisposable
    {
        /// <summary>Time in which one reading serves all instruments of a collection.</summary>
        private static readonly TimeSpan Collection = TimeSpan.FromMilliseconds(100);

        private readonly Meter meter;
        private readonly Node node;
        private readonly string nodeName;
        private readonly object reading = new object();
        private ILookup<string, MetricSample> samples;
        private readonly bool ownsMeter;
        private long read;
        private bool frozen;

        internal NodeMeter(Node node, string nodeName, IMeterFactory? factory = null)
        {
            this.node = node;
            this.nodeName = nodeName;
            ownsMeter = factory == null;
            meter = factory?.Create("ClusterGossip", GossipLibrary.Version)
                ?? new Meter("ClusterGossip", GossipLibrary.Version);
            samples = node.MetricSamples().ToLookup(sample => sample.Name);
            read = Stopwatch.GetTimestamp();
            foreach (MetricSample first in samples.Select(family => family.First()))
            {
                string name = first.Name;
                if (first.Type == "gauge")
                {
                    meter.CreateObservableGauge(name, () => Measure(name), null, first.Help);
                }
                else if (first.Type == "counter")
                {
                    meter.CreateObservableCounter(name, () => Measure(name), null, first.Help);
                }
            }
        }

        public void Dispose()
        {
            if (ownsMeter)
            {
                meter.Dispose();
            }
        }

        /// <summary>Takes the last reading, for exports after the node has closed.</summary>
        internal void Freeze()
        {
            lock (reading)
            {
                if (!frozen && !node.IsDisposed)
                {
                    samples = node.MetricSamples().ToLookup(sample => sample.Name);
                }
                frozen = true;
            }
        }

        private IEnumerable<Measurement<double>> Measure(string name)
        {
            lock (reading)
            {
                if (Stopwatch.GetElapsedTime(read) > Collection && !frozen && !node.IsDisposed)
                {
                    samples = node.MetricSamples().ToLookup(sample => sample.Name);
                    read = Stopwatch.GetTimestamp();
                }
                return samples[name].Select(
                    sample => new Measurement<double>(sample.Value, Tags(sample)));
            }
        }

        private IEnumerable<KeyValuePair<string, object?>> Tags(MetricSample sample)
        {
            if (nodeName.Length != 0)
            {
                yield return new KeyValuePair<string, object?>("node", nodeName);
            }
            foreach (KeyValuePair<string, string> label in sample.Labels)
            {
                yield return new KeyValuePair<string, object?>(label.Key, label.Value);
            }
        }
    }
}
