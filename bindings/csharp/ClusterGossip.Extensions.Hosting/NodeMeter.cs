using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Linq;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>
    /// The series of a node as instruments, with the names and labels of
    /// <see cref="Node.MetricsText()"/>.
    /// </summary>
    internal sealed class NodeMeter : IDisposable
    {
        /// <summary>Time in which one reading serves all instruments of a collection.</summary>
        private static readonly TimeSpan Collection = TimeSpan.FromMilliseconds(100);

        private readonly Meter meter;
        private readonly Node node;
        private readonly string nodeName;
        private readonly object reading = new object();
        private readonly bool ownsMeter;
        private readonly HashSet<string> published = new HashSet<string>();

        // The instruments that the present collection has measured.
        private readonly HashSet<string> measured = new HashSet<string>();
        private ILookup<string, MetricSample> samples;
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
            // An exporter may collect as soon as the first instrument exists.
            lock (reading)
            {
                Publish();
            }
        }

        /// <summary>A factory's meter serves all nodes, and ends with the factory.</summary>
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
                Read();
                frozen = true;
            }
        }

        /// <summary>Adds an instrument for each name that has none.</summary>
        private void Publish()
        {
            foreach (MetricSample first in samples.Select(family => family.First())
                .Where(each => published.Add(each.Name)))
            {
                string name = first.Name, unit = MetricUnits.Of(first);
                if (first.Type == "counter")
                {
                    meter.CreateObservableCounter(name, () => Measure(name), unit, first.Help);
                }
                else
                {
                    // .NET has no observable histogram, so each of its series is a gauge. As a
                    // counter, an exporter would append _total to the name that queries use.
                    meter.CreateObservableGauge(name, () => Measure(name), unit, first.Help);
                }
            }
        }

        private void Read()
        {
            try
            {
                samples = frozen ? samples : node.MetricSamples().ToLookup(sample => sample.Name);
            }
            catch (Exception error) when (error is ObjectDisposedException
                || error is GossipException)
            {
                // The program has closed the node itself. The last reading stays.
            }
            // The live setting prometheus_flat changes the names.
            Publish();
            read = Stopwatch.GetTimestamp();
        }

        private IEnumerable<Measurement<double>> Measure(string name)
        {
            lock (reading)
            {
                // An instrument that comes again begins the next collection.
                bool isNext = measured.Contains(name);
                if (isNext)
                {
                    measured.Clear();
                }
                if (isNext || Stopwatch.GetElapsedTime(read) > Collection)
                {
                    Read();
                }
                measured.Add(name);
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
