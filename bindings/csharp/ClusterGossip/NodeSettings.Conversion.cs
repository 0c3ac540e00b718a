using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Linq;

namespace ClusterGossip
{
    /// <content>Converts a value that was set by name to the type of its property.</content>
    public sealed partial class NodeSettings
    {
        // What may stand between and around the items of a list.
        private const string AroundKeys = " \t\r\n,;[]{}()\"'\u2018\u2019\u201c\u201d";

        private static object FromCanonical(Type type, string text) =>
            type == typeof(int?) ? (int)Amount(text)
                : type == typeof(long?) ? Amount(text)
                : type == typeof(bool?) ? text == "on"
                : type == typeof(TimeSpan?)
                    ? new TimeSpan(Amount(text) * TimeSpan.TicksPerMillisecond)
                : type == typeof(GossipLogLevel?) ? Level(text)
                : type == typeof(IEnumerable<string>) ? Items(text, ",")
                : type == typeof(IDictionary<string, string>) ? Pairs(text)
                : (object)text;

        /// <summary>A number with its unit, in milliseconds or bytes.</summary>
        private static long Amount(string text)
        {
            string digits = string.Concat(text.TakeWhile(char.IsDigit));
            string unit = text.Remove(0, digits.Length);
            return long.Parse(digits, CultureInfo.InvariantCulture) * unit switch
            {
                "s" => 1000,
                "m" => 60_000,
                "h" => 3_600_000,
                "KiB" => 1 << 10,
                "MiB" => 1 << 20,
                "GiB" => 1 << 30,
                _ => 1,
            };
        }

        private static GossipLogLevel Level(string text) =>
            Enum.TryParse(text, true, out GossipLogLevel level) ? level : GossipLogLevel.None;

        private static string[] Items(string text, string separators) =>
            text.Split(separators.ToCharArray(), StringSplitOptions.RemoveEmptyEntries);

        private static Dictionary<string, string> Pairs(string text) =>
            Items(text, ",").Select(pair => pair.Split("=".ToCharArray(), 2))
                .ToDictionary(pair => pair[0], pair => pair[1]);

        /// <summary>The value of a property; null only if the setting was not set.</summary>
        [return: MaybeNull]
        private T Typed<T>(string name)
        {
            object? value = this[name];
            if (value == null || value is T)
            {
                return (T)value!;
            }
            string text = new NodeSettings { [name] = value }.Resolve(name);
            // The library never shows a secret again.
            value = IsSecret(name)
                ? Items(ToText(name, value), AroundKeys)
                : FromCanonical(typeof(T), text);
            if (value is Dictionary<string, string>)
            {
                // The caller may add a tag to it.
                values[name] = value;
            }
            return (T)value;
        }
    }
}
