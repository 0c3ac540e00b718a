using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.ExceptionServices;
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
            SharedLayer layer = ReadLayer();
            // .NET 10 binds an explicit null over a property's default, so avoid a needless null.
            return layer.TryGet(key, out value)
                || (layer.Hides(key, out value) && HasLowerValue(key));
        }

        public override IEnumerable<string> GetChildKeys(
            IEnumerable<string> earlierKeys, string? parentPath)
        {
            OwnTrial?.Sections.Add(parentPath ?? string.Empty);
            return ReadLayer().GetChildKeys(earlierKeys, parentPath);
        }

        /// <summary>Runs a check as if these values were published. Null if it passes.</summary>
        internal Trial? FindFailure(IEnumerable<Entry> entries, Action check)
        {
            Trial result = RunTrial(entries, check);
            return result.HasFailed ? result : null;
        }

        /// <summary>Runs a check as if these values were published.</summary>
        internal Trial RunTrial(IEnumerable<Entry> entries, Action check)
        {
            using OptionsCreation creation = OptionsCreation.Begin();
            Trial? outer = trial;
            Trial current = new Trial(this, LayerOf(entries));
            trial = current;
            AppDomain.CurrentDomain.FirstChanceException += current.RecordConversionError;
            try
            {
                check();
            }
            catch (Exception error)
            {
                current.Fail(error);
            }
            finally
            {
                AppDomain.CurrentDomain.FirstChanceException -= current.RecordConversionError;
                trial = outer;
            }
            return current;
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

        internal bool HasLowerValue(string key) => Root == null || Root.Providers
            .TakeWhile(provider => provider != this)
            .Any(provider => provider.TryGet(key, out _));

        private SharedLayer LayerOf(IEnumerable<Entry> entries) =>
            new SharedLayer(entries, Prefix, Validation != null);

        private SharedLayer ReadLayer()
        {
            if (OwnTrial is Trial own)
            {
                return own.Candidate;
            }
            SharedLayer layer = published;
            OptionsCreation.Current?.RecordRead(this, layer);
            return layer;
        }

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

            internal HashSet<string> Values { get; } =
                new HashSet<string>(StringComparer.OrdinalIgnoreCase);

            internal HashSet<string> Sections { get; } =
                new HashSet<string>(StringComparer.OrdinalIgnoreCase);

            internal string Reason { get; private set; } = string.Empty;

            internal bool HasFailed { get; private set; }

            internal void Fail(Exception error)
            {
                HasFailed = true;
                Reason = error.Message;
            }

            /// <summary>Fails the trial for a shared value that cannot be converted.</summary>
            /// <remarks>
            /// Inside a collection, the binder catches its own error and drops the item. Its option
            /// ErrorOnUnknownConfiguration would also reject the keys that a rollout adds.
            /// </remarks>
            internal void RecordConversionError(object? sender, FirstChanceExceptionEventArgs args)
            {
                if (trial == this && args.Exception is InvalidOperationException error
                    && Candidate.Values.Keys.Any(path => Quotes(error.Message, path)))
                {
                    Fail(error);
                }
            }

            /// <summary>Whether a shared key can have influenced the check.</summary>
            internal bool DependsOn(string key)
            {
                string path = key[Source.Prefix.Length..];
                return Values.Concat(Sections).Any(read => SharedLayer.IsWithin(read, path))
                    || Sections.Any(section => SharedLayer.IsWithin(path, section));
            }

            /// <summary>Whether the error quotes a key's path, as the binder's errors do.</summary>
            internal bool Names(string key) => Quotes(Reason, key[Source.Prefix.Length..]);

            private static bool Quotes(string message, string path) =>
                message.Contains($" at '{path}'", StringComparison.OrdinalIgnoreCase);
        }
    }
}
