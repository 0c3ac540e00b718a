using System;
using System.Collections;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>The sources of settings: defaults, a file, variables, and this object.</content>
    public sealed partial class NodeSettings
    {
        private readonly Dictionary<string, object?> defaults = new Dictionary<string, object?>();

        /// <summary>
        /// Path of a file of settings, which is read when a node opens; null for none. Variables
        /// replace its settings, and those of this object replace both.
        /// </summary>
        public string? SettingsFile { get; set; }

        /// <summary>
        /// Whether the variables <c>CLUSTER_GOSSIP_*</c> are read when a node opens. The settings
        /// of this object replace theirs.
        /// </summary>
        public bool ReadEnvironment { get; set; }

        /// <summary>
        /// Sets a value that counts only if file, variables and this object lack the setting. The
        /// first default of a setting stays.
        /// </summary>
        /// <param name="name">The setting's name.</param>
        /// <param name="value">The value.</param>
        public void SetDefault(string name, object? value) =>
            defaults[name] = defaults.TryGetValue(name, out object? first) ? first : value;

        /// <summary>
        /// Reads a setting from all sources, without opening a node: the defaults, the file, the
        /// variables and this object.
        /// </summary>
        /// <param name="name">The setting's name.</param>
        /// <returns>The value, in the form of <see cref="Node.Setting"/>.</returns>
        /// <exception cref="GossipException">The name or a source is invalid.</exception>
        public string Resolve(string name)
        {
            GossipLibrary.Load();
            return Canonical(name ?? throw new ArgumentNullException(nameof(name)), this);
        }

        /// <summary>Lays all sources over each other, in a configuration of the library.</summary>
        internal unsafe void WriteTo(ulong config)
        {
            Write(config, defaults);
            byte[]? path = Utf8.Terminated("the path of the settings", SettingsFile);
            // .NET changes only its own copy of the environment, which the library cannot see.
            byte[] variables = !ReadEnvironment ? Array.Empty<byte>() : Encoding.UTF8.GetBytes(
                string.Concat(Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
                    .Select(variable => variable.Key + "=" + variable.Value + "\0")));
            byte[] error = Scratch.Current.Error;
            UIntPtr room = (UIntPtr)(uint)error.Length;
            fixed (byte* p = path, v = variables, e = error)
            {
                if (p != null)
                {
                    Node.CheckWithWords(Native.gossip_config_read_file(config, p, e, room));
                }
                if (v != null)
                {
                    Node.CheckWithWords(Native.gossip_config_read_env(
                        config, v, (UIntPtr)(uint)variables.Length, e, room));
                }
            }
            Write(config, this);
        }

        private static unsafe void Write(
            ulong config, IEnumerable<KeyValuePair<string, object?>> settings)
        {
            foreach (KeyValuePair<string, object?> each in settings.Where(it => it.Value != null))
            {
                byte[] name = Utf8.Terminated("a setting's name", each.Key);
                byte[] value = Utf8.Terminated(Label(each.Key), ToText(each.Key, each.Value));
                byte[] error = Scratch.Current.Error;
                fixed (byte* n = name, v = value, e = error)
                {
                    Node.CheckWithWords(
                        Native.gossip_config_set(config, n, v, e, (UIntPtr)(uint)error.Length));
                }
            }
        }
    }
}
