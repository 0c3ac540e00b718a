using System;
using System.Collections.Generic;
using System.Linq;
using Microsoft.Extensions.Configuration;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>The configuration provider for the shared values under a prefix.</summary>
    internal sealed class SharedConfiguration : ConfigurationProvider, IConfigurationSource
    {
        // Options are bound to the application's IConfiguration, so a candidate must be readable
        // there. Only the validating thread sees it.
        [ThreadStatic]
        private static Trial? trial;

        private volatile SharedLayer published;

        internal SharedConfiguration(string prefix, SharedConfigurationOptions? validation)
        {
            Prefix = prefix;
            Validation = validation;
            published = LayerOf(Array.Empty<Entry>());
            Data = published.Values;
        }

        /// <summary>Raised by <see cref="IConfigurationRoot.Reload"/>.</summary>
        internal event Action? Reloading;

        internal string Prefix { get; }

        /// <summary>Null if the source publishes every value.</summary>
        internal SharedConfigurationOptions? Validation { get; }

        internal IConfigurationRoot? Root { get; private set; }

        private Trial? OwnTrial => trial?.Source == this ? trial : null;

        public IConfigurationProvider Build(IConfigurationBuilder builder)
        {
            Root ??= builder as IConfigurationRoot;
            return this;
        }

        public override void Load()
        {
            if (OwnTrial == null)
            {
                Reloading?.Invoke();
            }
        }

        public override bool TryGet(string key, out string? value)
        {
            OwnTrial?.Values.Add(key);
            SharedLayer layer = OwnTrial?.Candidate ?? published;
            // .NET 10 binds an explicit null over a property's default, so avoid a needless null.
            return layer.TryGet(key, out value)
                || (layer.Hides(key, out value) && HasLowerValue(key));
        }

        public override IEnumerable<string> GetChildKeys(
            IEnumerable<string> earlierKeys, string? parentPath)
        {
            OwnTrial?.Sections.Add(parentPath ?? string.Empty);
            return (OwnTrial?.Candidate ?? published).GetChildKeys(earlierKeys, parentPath);
        }

        /// <summary>Runs a check as if these values were published. Null if it passes.</summary>
        internal Trial? FindFailure(IEnumerable<Entry> entries, Action check)
        {
            Trial? outer = trial;
            Trial current = new Trial(this, LayerOf(entries));
            trial = current;
            try
            {
                check();
                return null;
            }
            catch (Exception error)
            {
                current.Reason = error.Message;
                return current;
            }
            finally
            {
                trial = outer;
            }
        }

        /// <summary>Makes these values visible. Returns whether anything has changed.</summary>
        internal bool Publish(IEnumerable<Entry> entries)
        {
            SharedLayer layer = LayerOf(entries);
            if (layer.IsSameAs(published))
            {
                return false;
            }
            published = layer;
            // Set writes to Data, and some libraries read it by reflection.
            Data = layer.Values;
            return true;
        }

        /// <exception cref="AggregateException">A listener has failed.</exception>
        internal void NotifyListeners() => OnReload();

        private SharedLayer LayerOf(IEnumerable<Entry> entries) =>
            new SharedLayer(entries, Prefix, Validation != null);

        private bool HasLowerValue(string key) => Root == null || Root.Providers
            .TakeWhile(provider => provider != this)
            .Any(provider => provider.TryGet(key, out _));

        /// <summary>One run of a check against a candidate, and the paths that it read.</summary>
        internal sealed class Trial
        {
            internal Trial(SharedConfiguration source, SharedLayer candidate)
            {
                Source = source;
                Candidate = candidate;
            }

            internal SharedConfiguration Source { get; }

            internal SharedLayer Candidate { get; }

            internal List<string> Values { get; } = new List<string>();

            internal List<string> Sections { get; } = new List<string>();

            internal string Reason { get; set; } = string.Empty;

            /// <summary>Whether a shared key can have influenced the check.</summary>
            internal bool DependsOn(string key)
            {
                string path = key[Source.Prefix.Length..];
                return Values.Concat(Sections).Any(read => SharedLayer.IsWithin(read, path))
                    || Sections.Any(section => SharedLayer.IsWithin(path, section));
            }

            /// <summary>Whether the error quotes a key's path, as the binder's errors do.</summary>
            internal bool Names(string key) => Reason.Contains(
                $" at '{key[Source.Prefix.Length..]}'", StringComparison.OrdinalIgnoreCase);
        }
    }
}
