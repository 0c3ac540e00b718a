using System.Collections;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;

namespace ClusterGossip
{
    /// <content>Keeps secrets out of messages, logs and debuggers.</content>
    public sealed partial class NodeSettings
    {
        private const string Hidden = "(secret)";

        // Characters of a key in base64, without its padding.
        private const int KeyLength = 43;

        /// <summary>Names a setting in a message. A key may stand in place of the name.</summary>
        internal static string Label(string name) => "setting " + (HasKey(name) ? Hidden : name);

        private static string Quoted(string name, string text) =>
            IsSecret(name) || HasKey(text) ? Hidden : "'" + text + "'";

        /// <summary>An unknown name counts, because it may be a misspelt <c>keys</c>.</summary>
        private static bool IsSecret(string name) =>
            GossipLibrary.Settings.All(setting => setting.Name != name || setting.IsSecret);

        private static bool HasKey(object? value)
        {
            int run = 0;
            return value switch
            {
                string text => text.Any(each => KeyLength <=
                    (run = char.IsLetterOrDigit(each) || each == '+' || each == '/' ? run + 1 : 0)),
                IEnumerable items => items.Cast<object?>().Any(HasKey),
                _ => HasKey(value?.ToString() ?? string.Empty),
            };
        }

        private IEnumerable<KeyValuePair<string, object?>> WithoutSecrets() =>
            this.Select(each => new KeyValuePair<string, object?>(
                HasKey(each.Key) ? Hidden : each.Key,
                each.Value != null && (IsSecret(each.Key) || HasKey(each.Value))
                    ? Hidden
                    : each.Value));

        private sealed class DebuggerView
        {
            private readonly NodeSettings settings;

            public DebuggerView(NodeSettings settings) => this.settings = settings;

            public string? SettingsFile => settings.SettingsFile;

            public bool ReadEnvironment => settings.ReadEnvironment;

            [DebuggerBrowsable(DebuggerBrowsableState.RootHidden)]
            public KeyValuePair<string, object?>[] Items => settings.WithoutSecrets().ToArray();
        }
    }
}
