using System;
using System.Collections.Generic;
using System.Linq;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>The host's configuration, whose Reload never overlaps a shared change.</summary>
    /// <remarks>
    /// ChangeToken.OnChange can throw if two threads notify a configuration's listeners at once.
    /// A provider cannot prevent this, because it sees neither the start nor the end of a Reload.
    /// </remarks>
    internal sealed class SerializedConfiguration
        : IConfigurationRoot, IConfigurationManager, IDisposable
    {
        private readonly IConfigurationRoot root;
        private readonly object updating;

        private SerializedConfiguration(IConfigurationRoot root, object updating)
        {
            this.root = root;
            this.updating = updating;
        }

        public IEnumerable<IConfigurationProvider> Providers => root.Providers;

        public IDictionary<string, object> Properties => Builder.Properties;

        public IList<IConfigurationSource> Sources => Builder.Sources;

        private IConfigurationBuilder Builder => (IConfigurationBuilder)root;

        public string? this[string key]
        {
            get => root[key];
            set => root[key] = value;
        }

        public void Reload()
        {
            lock (updating)
            {
                root.Reload();
            }
        }

        public IConfigurationSection GetSection(string key) => root.GetSection(key);

        public IEnumerable<IConfigurationSection> GetChildren() => root.GetChildren();

        public IChangeToken GetReloadToken() => root.GetReloadToken();

        public IConfigurationBuilder Add(IConfigurationSource source) => Builder.Add(source);

        public IConfigurationRoot Build() => this;

        public void Dispose() => (root as IDisposable)?.Dispose();

        /// <summary>Wraps the IConfiguration service that the host has registered.</summary>
        internal static void Register(IServiceCollection services, object updating)
        {
            ServiceDescriptor? original = services.LastOrDefault(
                each => each.ServiceType == typeof(IConfiguration) && !each.IsKeyedService);
            if (original?.ImplementationFactory == null)
            {
                return;
            }
            object Wrap(IServiceProvider provider)
            {
                object created = original.ImplementationFactory(provider);
                return created is IConfigurationRoot root && created is IConfigurationManager
                    ? new SerializedConfiguration(root, updating)
                    : created;
            }
            services[services.IndexOf(original)] =
                new ServiceDescriptor(typeof(IConfiguration), Wrap, original.Lifetime);
        }
    }
}
