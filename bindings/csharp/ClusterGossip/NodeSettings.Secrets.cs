using System;
using System.Collections;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;

namespace ClusterGossip
{
    /// <content>Keeps secrets out of messages, logs, serializers and debuggers.</content>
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
            WithSecretsAs(_ => Hidden);

        private IEnumerable<KeyValuePair<string, object?>> WithSecretsAs(Func<object, object> hide)
        {
            foreach (KeyValuePair<string, object?> each in this)
            {
                yield return new KeyValuePair<string, object?>(
                    HasKey(each.Key) ? Hidden : each.Key,
                    each.Value != null && (IsSecret(each.Key) || HasKey(each.Value))
                        ? hide(each.Value)
                        : each.Value);
            }
        }

        /// <summary>A secret that can be copied to other settings, but not serialized.</summary>
        private sealed class Concealed
        {
            private readonly object value;

            internal Concealed(object value) => this.value = value;

            public override string ToString() => Hidden;

            internal static object? Reveal(object? value) =>
                value is Concealed secret ? secret.value : value;
        }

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
