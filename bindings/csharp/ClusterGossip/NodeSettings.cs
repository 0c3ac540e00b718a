using System;
using System.Collections;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.Linq;
using System.Net;
using System.Text;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>
    /// Settings of a node, as properties or by name:
    /// <c>new NodeSettings { Cluster = "shop", ["seeds"] = "10.0.0.1:4711" }</c>.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The library checks names and values when a node is opened, so settings of a newer library
    /// need no newer binding. <see cref="GossipLibrary.Settings"/> lists all settings.
    /// </para>
    /// <para>
    /// A value by name is a string in the library's own form, a bool for a setting that is on or
    /// off, a number, a <see cref="TimeSpan"/>, a <see cref="GossipLogLevel"/> or an
    /// <see cref="System.Net.IPEndPoint"/>. It can also be a sequence of those (<c>a,b</c>) or a
    /// dictionary (<c>name=value,name=value</c>). Null leaves the default.
    /// </para>
    /// <para>
    /// A property shows what was set by name, in the property's type. Reading it throws a
    /// <see cref="GossipSettingException"/> if the library refuses that value.
    /// </para>
    /// <para>
    /// Only one thread at a time may use an instance.
    /// </para>
    /// </remarks>
    [DebuggerTypeProxy(typeof(DebuggerView))]
    public sealed partial class NodeSettings : IEnumerable<KeyValuePair<string, object?>>
    {
        // Type of each setting by its name, as in Setting.Type.
        private static readonly Lazy<Dictionary<string, string>> Types =
            new Lazy<Dictionary<string, string>>(() => GossipLibrary.Settings.ToDictionary(
                setting => setting.Name, setting => setting.Type));

        private readonly List<string> names = new List<string>();
        private readonly Dictionary<string, object?> values =
            new Dictionary<string, object?>(StringComparer.Ordinal);

        /// <summary>Makes settings that leave all defaults.</summary>
        public NodeSettings()
        {
        }

        /// <summary>Copies settings. Values such as lists are shared.</summary>
        /// <param name="other">The settings to copy.</param>
        public NodeSettings(NodeSettings other)
        {
            if (other == null)
            {
                throw new ArgumentNullException(nameof(other));
            }
            names.AddRange(other.names);
            values = new Dictionary<string, object?>(other.values);
            defaults = new Dictionary<string, object?>(other.defaults);
            (SettingsFile, ReadEnvironment) = (other.SettingsFile, other.ReadEnvironment);
            loadFiles = other.loadFiles;
            Log = other.Log;
#if NET
            ExplicitLeaveOnTermination = other.ExplicitLeaveOnTermination;
#endif
        }

        /// <summary>
        /// Handler of log lines and warnings, from the first one on. The setting
        /// <see cref="LogLevel"/> selects the log lines.
        /// </summary>
        public Action<Change>? Log { get; set; }

#if NET
        /// <summary>
        /// Whether the node leaves the cluster when SIGTERM or SIGINT (Ctrl-C) ends the program.
        /// Without it, the other members see a crash. A program with a host does not need this.
        /// <see cref="Node.Join"/> turns it on, unless you set it to false.
        /// </summary>
        public bool LeaveOnTermination
        {
            get => ExplicitLeaveOnTermination ?? false;
            set => ExplicitLeaveOnTermination = value;
        }

        internal bool? ExplicitLeaveOnTermination { get; private set; }
#endif


        /// <summary>The value of a setting; null if it was not set.</summary>
        /// <param name="name">The setting's name.</param>
        public object? this[string name]
        {
            get => values.TryGetValue(name, out object? value) ? value : null;

            set
            {
                if (!values.ContainsKey(name))
                {
                    names.Add(name);
                }
                values[name] = Concealed.Reveal(value);
            }
        }

        /// <summary>
        /// Sets a setting. Allows the collection initializer <c>{ { "cluster", "shop" } }</c>.
        /// </summary>
        /// <param name="name">The setting's name.</param>
        /// <param name="value">The value.</param>
        public void Add(string name, object? value) => this[name] = value;

        /// <summary>
        /// Enumerates the settings in the order in which they were first set, with their secrets.
        /// </summary>
        /// <remarks>
        /// Serializers and LINQ use the interface instead, which has an opaque object in place of
        /// each secret. Settings and <see cref="Node.ReconfigureMany"/> accept that object.
        /// </remarks>
        /// <returns>Names and values.</returns>
        public IEnumerator<KeyValuePair<string, object?>> GetEnumerator()
        {
            foreach (string name in names)
            {
                yield return new KeyValuePair<string, object?>(name, values[name]);
            }
        }

        IEnumerator<KeyValuePair<string, object?>>
            IEnumerable<KeyValuePair<string, object?>>.GetEnumerator() =>
            WithSecretsAs(value => new Concealed(value)).GetEnumerator();

        // Loggers use this form to print a collection.
        IEnumerator IEnumerable.GetEnumerator() => WithoutSecrets().GetEnumerator();

        /// <summary>
        /// Converts a value to the library's text form: <c>{ "a", "b" }</c> to <c>a,b</c>, and 1.5
        /// s to <c>1500ms</c>.
        /// </summary>
        /// <param name="name">The setting's name, for error messages.</param>
        /// <param name="value">The value.</param>
        /// <returns>The text.</returns>
        /// <exception cref="ArgumentException">
        /// The type of the value has no text form or does not fit the setting, or an item contains
        /// a comma.
        /// </exception>
        public static string ToText(string name, object? value)
        {
            value = Concealed.Reveal(value);
            if (value is bool && Types.Value.TryGetValue(name, out string? type)
                && type != "choice")
            {
                throw new ArgumentException(Label(name) + ": " + value
                    + " is a bool, but the setting is of type " + type);
            }
            string? scalar = Scalar(value);
            if (scalar != null)
            {
                return scalar;
            }
            if (value is IDictionary dictionary)
            {
                List<string> pairs = new List<string>();
                foreach (DictionaryEntry pair in dictionary)
                {
                    string key = ItemText(name, pair.Key);
                    if (key.IndexOf('=') >= 0)
                    {
                        throw new ArgumentException(
                            Label(name) + ": the name " + Quoted(name, key) + " contains a '='");
                    }
                    pairs.Add(key + "=" + ItemText(name, pair.Value));
                }
                return string.Join(",", pairs);
            }
            if (value is IEnumerable items && !(value is byte[]))
            {
                List<string> texts = new List<string>();
                foreach (object? item in items)
                {
                    texts.Add(ItemText(name, item));
                }
                return string.Join(",", texts);
            }
            throw new ArgumentException(Label(name) + ": "
                + (value == null ? "null" : "a " + value.GetType())
                + " cannot be converted to a string");
        }

        private static string? Scalar(object? value)
        {
            switch (value)
            {
                case string text:
                    return text;
                case bool on:
                    return on ? "on" : "off";
                case GossipLogLevel level:
                    return level == GossipLogLevel.None
                        ? "off"
                        : level.ToString().ToLowerInvariant();
                case TimeSpan time:
                    // Do not round: the library must refuse a value that is too fine for it.
                    return ((decimal)time.Ticks / TimeSpan.TicksPerMillisecond)
                        .ToString("0.####", CultureInfo.InvariantCulture) + "ms";
                case float _:
                case double _:
                    return ((IFormattable)value).ToString("R", CultureInfo.InvariantCulture);
                case IPEndPoint address:
                    return address.ToString();
                default:
                    return value != null && Numbers.IsNumber(value.GetType())
                        ? ((IFormattable)value).ToString(null, CultureInfo.InvariantCulture)
                        : null;
            }
        }

        private static string ItemText(string name, object? item)
        {
            string? text = item is bool ? null : Scalar(item);
            if (text == null)
            {
                throw new ArgumentException(
                    Label(name) + ": " + (item == null ? "null" : "a " + item.GetType())
                        + " cannot be an item of a list");
            }
            if (text.IndexOf(',') >= 0)
            {
                // The library would read it as two items.
                throw new ArgumentException(Label(name) + ": " + Quoted(name, text)
                    + " contains a comma, which separates items; pass each as an item");
            }
            return text;
        }
    }
}
