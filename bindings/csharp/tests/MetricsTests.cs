using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the forms of metrics.</summary>
    public sealed class MetricsTests : Fixture
    {
        private const string OddName = "a \"b\",c=} \\n";

        public void SamplesHaveTheNamesAndLabelsOfTheText()
        {
            Node node = Open(new NodeSettings { Name = OddName });
            IReadOnlyList<MetricSample> samples = node.MetricSamples();
            Check.Equal(Lines(node.MetricsText(), 'c').Select(line => line.Split(' ', '{')[0]),
                samples.Select(sample => sample.Name));
            MetricSample info = samples.Single(sample => sample.Name == "cluster_gossip_info");
            Check.Equal(new object[] { "gauge", OddName, "member", 1.0 },
                new object[] { info.Type, info.Labels["name"], info.Labels["role"], info.Value });
        }

        public void TextOfSeveralNodesDescribesEachFamilyOnce()
        {
            Node node = Open(), odd = Open();
            string one = node.MetricsText(), both =
                Node.MetricsText(new Dictionary<string, Node> { ["x"] = node, [OddName] = odd });
            Check.Equal(Lines(one, '#'), Lines(both, '#'));
            Check.Equal(2 * Lines(one, 'c').Length, Lines(both, 'c').Distinct().Count());
            string Worker(Node of) => $"worker=\"{of.Address.Split(':')[1]}\"";
            Check.Contains("\ncluster_gossip_members{node=\"x\",status=\"alive\","
                + Worker(node) + "} 1\n", both);
            Check.Contains($"\ncluster_gossip_isolated{{node=\"x\",{Worker(node)}}} 0\n"
                + @"cluster_gossip_isolated{node=""a \""b\"",c=} \\n"","
                + Worker(odd) + "} 0", both);
        }

        private static string[] Lines(string text, char first) =>
            text.Split('\n').Where(line => line.FirstOrDefault() == first).ToArray();
    }
}
