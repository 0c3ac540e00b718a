using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using System.Threading;
using Microsoft.Extensions.Configuration;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>A configuration source that follows the shared values under a prefix.</summary>
    internal sealed class SharedConfiguration : ConfigurationProvider, IConfigurationSource
    {
        // Reads fail while a node is unsynced or banned, and no event need follow the recovery.
        private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

        private readonly object loading = new object();
        private readonly string prefix;

        internal SharedConfiguration(string prefix) => this.prefix = prefix;

        public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

        /// <summary>Loads the values, and follows them until the result is disposed.</summary>
        internal IDisposable Follow(ISharedValues values, NodeLog log)
        {
            Timer? timer = null;
            void Refresh()
            {
                try
                {
                    Read(values);
                }
                catch (GossipException)
                {
                    timer!.Change(RetryInterval, Timeout.InfiniteTimeSpan);
                }
                catch (ObjectDisposedException)
                {
                    // The last values stay in effect during shutdown.
                }
                catch (Exception error)
                {
                    // Listeners run here, such as an options binder that rejects a value.
                    log.ChangeRefused(error.Message);
                }
            }
            // The timer combines a burst of changes into few reloads.
            timer = new Timer(_ => Refresh());
            Subscription changes =
                values.SubscribeShared(prefix, _ => timer.Change(0, Timeout.Infinite));
            Refresh();
            return Subscription.Create(() =>
            {
                changes.Dispose();
                timer.Dispose();
            });
        }

        /// <summary>Adds a value. JSON becomes a section, as in appsettings.json.</summary>
        private static void Flatten(Dictionary<string, string?> data, string path, object? value)
        {
            string Child(object name) => path.Length == 0 ? $"{name}" : $"{path}:{name}";
            switch (value)
            {
                case Dictionary<string, object?> fields:
                    foreach ((string name, object? field) in fields)
                    {
                        Flatten(data, Child(name), field);
                    }
                    break;
                case List<object?> items:
                    for (int index = 0; index < items.Count; index++)
                    {
                        Flatten(data, Child(index), items[index]);
                    }
                    break;
                case byte[] bytes:
                    data[path] = Encoding.UTF8.GetString(bytes);
                    break;
                case IConvertible scalar:
                    data[path] = scalar.ToString(CultureInfo.InvariantCulture);
                    break;
            }
        }

        private void Read(ISharedValues values)
        {
            lock (loading)
            {
                var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
                // "Shop:Limit" overrides the field Limit of a JSON value under "Shop".
                foreach (Entry entry in values.SharedEntries(prefix).OrderBy(e => e.Key.Length))
                {
                    Flatten(data, entry.Key[prefix.Length..], entry.Value);
                }
                if (data.Count != Data.Count || data.Except(Data).Any())
                {
                    Data = data;
                    OnReload();
                }
            }
        }
    }
}
