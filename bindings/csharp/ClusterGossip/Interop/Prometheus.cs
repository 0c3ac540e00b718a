using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;

namespace ClusterGossip.Interop
{
    /// <summary>Reads and writes the part of Prometheus' format that the library uses.</summary>
    internal static class Prometheus
    {
        private static readonly char[] Space = { ' ' }, NameEnds = { ' ', '{' };

        internal static List<MetricSample> Parse(string text)
        {
            List<MetricSample> samples = new List<MetricSample>();
            string family = string.Empty, help = string.Empty, type = string.Empty;
            foreach (string line in text.Split('\n').Where(each => each.Length != 0))
            {
                if (line[0] == '#')
                {
                    string[] words = line.Split(Space, 4);
                    family = words[2];
                    help = words[1] == "HELP" ? words[3] : help;
                    type = words[1] == "TYPE" ? words[3] : type;
                    continue;
                }
                int nameEnd = line.IndexOfAny(NameEnds);
                string number = line.Substring(line.LastIndexOf(' '));
                samples.Add(new MetricSample
                {
                    Name = line.Substring(0, nameEnd),
                    Family = family,
                    Type = type,
                    Help = help,
                    Labels = Labels(line, nameEnd),
                    Value = double.Parse(number, CultureInfo.InvariantCulture),
                });
            }
            return samples;
        }

        /// <summary>Writes samples, each with its key as the label <c>node</c>.</summary>
        internal static string Join(IEnumerable<KeyValuePair<string, MetricSample>> samples)
        {
            StringBuilder text = new StringBuilder();
            foreach (var family in samples.GroupBy(each => each.Value.Family))
            {
                MetricSample first = family.First().Value;
                text.Append("# HELP " + first.Family + " " + first.Help + "\n");
                text.Append("# TYPE " + first.Family + " " + first.Type + "\n");
                foreach (KeyValuePair<string, MetricSample> each in family)
                {
                    text.Append(each.Value.Name + "{node=" + Quoted(each.Key));
                    foreach (KeyValuePair<string, string> label in each.Value.Labels)
                    {
                        text.Append("," + label.Key + "=" + Quoted(label.Value));
                    }
                    text.AppendFormat(CultureInfo.InvariantCulture, "}} {0:R}\n", each.Value.Value);
                }
            }
            return text.ToString();
        }

        private static string Quoted(string value) =>
            "\"" + value.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n") + "\"";

        private static Dictionary<string, string> Labels(string line, int at)
        {
            var labels = new Dictionary<string, string>(StringComparer.Ordinal);
            for (; line[at] == '{' || line[at] == ','; at++)
            {
                int sign = line.IndexOf('=', at);
                string name = line.Substring(at + 1, sign - at - 1);
                StringBuilder value = new StringBuilder();
                for (at = sign + 2; line[at] != '"'; at++)
                {
                    bool isEscaped = line[at] == '\\';
                    at += isEscaped ? 1 : 0;
                    value.Append(isEscaped && line[at] == 'n' ? '\n' : line[at]);
                }
                labels[name] = value.ToString();
            }
            return labels;
        }
    }
}
