using System;
using System.Linq;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>
    /// The units of instruments. Exporters for Prometheus append a unit to a name that does not end
    /// in it, unless it stands in braces. So most stand in braces, and the names stay as they are.
    /// </summary>
    internal static class MetricUnits
    {
        private const string Prefix = "cluster_gossip_";

        private static readonly string[] Flags =
        {
            "info", "state", "isolated", "partitioned", "keys_unenforced", "shared_file_failing",
        };

        private static readonly string[] Packets =
            { "dropped_total", "plain_received_total", "received_former_key_total" };

        internal static string Of(MetricSample sample)
        {
            string name = sample.Name[Prefix.Length..];
            string[] words = name.Split('_');
            return words[^1] switch
            {
                "seconds" => "s",
                "microseconds" => "us",
                "bytes" => "By",
                "bucket" => "{observation}",
                "count" => "{observation}",
                _ => "{" + Counted(name, words) + "}",
            };
        }

        private static string Counted(string name, string[] words) => name switch
        {
            _ when Flags.Contains(name) => "flag",
            "health" => "point",
            "entry_memory" => "byte",
            "datagram_limit" => "byte",
            _ when Packets.Contains(name) => "packet",
            _ => Singular(words.FirstOrDefault(word => word == "seconds")
                ?? words.FirstOrDefault(word => word.EndsWith('s')) ?? "events"),
        };

        private static string Singular(string plural) =>
            plural.EndsWith("ies", StringComparison.Ordinal) ? plural[..^3] + "y"
                : plural.EndsWith("ches", StringComparison.Ordinal) ? plural[..^2]
                : plural[..^1];
    }
}
