using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Microsoft.Extensions.Configuration;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Reads settings from a section of the configuration.</summary>
    internal static class ConfigurationReader
    {
        internal static void Read(IConfiguration section, NodeSettings settings)
        {
            Dictionary<string, Setting> known =
                GossipLibrary.Settings.ToDictionary(setting => Plain(setting.Name));
            foreach (IConfigurationSection each in section.GetChildren())
            {
                if (Plain(each.Key) == "SYNCTIMEOUT" || Plain(each.Key) == "ENABLED"
                    || Plain(each.Key) == "LEAVEEARLY")
                {
                    continue;
                }
                // The library refuses an unknown name, and proposes a similar one.
                known.TryGetValue(Plain(each.Key), out Setting? setting);
                settings[setting?.Name ?? each.Key] = Value(each, setting);
            }
        }

        internal static void Read(IConfiguration section, GossipHostOptions options)
        {
            foreach (IConfigurationSection each in section.GetChildren())
            {
                switch (string.IsNullOrEmpty(each.Value) ? null : Plain(each.Key))
                {
                    case "SYNCTIMEOUT":
                        options.SyncTimeout =
                            TimeSpan.Parse(each.Value!, CultureInfo.InvariantCulture);
                        break;
                    case "ENABLED":
                        options.Enabled = bool.Parse(each.Value!);
                        break;
                    case "LEAVEEARLY":
                        options.LeaveEarly = bool.Parse(each.Value!);
                        break;
                }
            }
        }

        /// <summary>Both <c>probe_interval</c> and <c>ProbeInterval</c> give the same.</summary>
        private static string Plain(string name) =>
            name.Replace("_", string.Empty, StringComparison.Ordinal).ToUpperInvariant();

        private static object? Value(IConfigurationSection section, Setting? setting)
        {
            IConfigurationSection[] children = section.GetChildren().ToArray();
            if (children.Length == 0)
            {
                return Scalar(section.Value, setting);
            }
            // A list has the keys 0, 1, and so on.
            return children.All(child => int.TryParse(child.Key, out _))
                ? (object)children.Select(child => child.Value).ToArray()
                : children.ToDictionary(child => child.Key, child => child.Value);
        }

        private static object? Scalar(string? text, Setting? setting)
        {
            if (setting?.Type == "choice" && bool.TryParse(text, out bool on))
            {
                return on;
            }
            if (setting?.Type == "duration" && text != null && text.Contains(':')
                && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan time))
            {
                return time;
            }
            // Only a word: the library hides a misplaced key only if it is unchanged.
            bool isWord = setting?.Type == "choice" && text != null && text.All(char.IsLetter);
            return isWord ? text!.ToLowerInvariant() : text;
        }
    }
}
