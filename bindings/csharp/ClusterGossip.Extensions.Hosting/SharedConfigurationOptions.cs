using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>The checks that shared values must pass before the application sees them.</summary>
    public sealed class SharedConfigurationOptions
    {
        internal const DynamicallyAccessedMemberTypes Constructor =
            DynamicallyAccessedMemberTypes.PublicParameterlessConstructor;

        private readonly List<Func<IServiceProvider, IEnumerable<Action>>> checks =
            new List<Func<IServiceProvider, IEnumerable<Action>>>();
        private readonly List<ServiceDescriptor> factories = new List<ServiceDescriptor>();
        private bool checksStartupOptions;

        /// <summary>Rejects values with which an options type does not bind or validate.</summary>
        /// <typeparam name="T">The options type.</typeparam>
        /// <param name="name">
        /// The named instance to check. Null checks every instance that is bound to a configuration
        /// section, or the default instance if there is none.
        /// </param>
        /// <returns>These options.</returns>
        public SharedConfigurationOptions Validate<[DynamicallyAccessedMembers(Constructor)] T>(
            string? name = null)
            where T : class
        {
            checks.Add(services => (name == null ? BoundNames<T>(services) : new[] { name })
                .Select(each =>
                    SharedConfiguration.WithShapeCheck(() => Create<T>(services, each))));
            factories.Add(
                ServiceDescriptor.Transient<IOptionsFactory<T>, ConsistentOptionsFactory<T>>());
            return this;
        }

        /// <summary>Rejects values for which a function throws.</summary>
        /// <param name="check">Reads keys that have no options type, on the calling thread.</param>
        /// <returns>These options.</returns>
        public SharedConfigurationOptions Validate(Action<IConfiguration> check)
        {
            ArgumentNullException.ThrowIfNull(check);
            checks.Add(services =>
                new Action[] { () => check(services.GetRequiredService<IConfiguration>()) });
            return this;
        }

        /// <summary>Checks every options type that uses <c>ValidateOnStart</c>.</summary>
        internal void ValidateStartupOptions()
        {
            checks.Add(services =>
                StartupOptions.List(services).Select(SharedConfiguration.WithShapeCheck));
            checksStartupOptions = true;
        }

        internal Action[] ChecksFor(IServiceProvider services) =>
            checks.SelectMany(each => each(services)).ToArray();

        /// <summary>Replaces .NET's options factory and cache, but not an application's.</summary>
        internal void AddServices(IServiceCollection services)
        {
            Type? ImplementationOf(Type service) => services
                .LastOrDefault(each => each.ServiceType == service && !each.IsKeyedService)
                ?.ImplementationType;
            if (ImplementationOf(typeof(IOptionsFactory<>)) == typeof(OptionsFactory<>))
            {
                services.TryAdd(factories);
                if (checksStartupOptions)
                {
                    // The types are not known until the host starts.
                    services.Replace(ServiceDescriptor.Transient(
                        typeof(IOptionsFactory<>), typeof(ConsistentOptionsFactory<>)));
                }
            }
            if (ImplementationOf(typeof(IOptionsMonitorCache<>)) == typeof(OptionsCache<>))
            {
                services.Replace(ServiceDescriptor.Singleton(
                    typeof(IOptionsMonitorCache<>), typeof(ConsistentOptionsCache<>)));
            }
        }

        private static IEnumerable<string> BoundNames<T>(IServiceProvider services) =>
            services.GetServices<IOptionsChangeTokenSource<T>>()
                .Select(source => source.Name ?? Options.DefaultName)
                .DefaultIfEmpty(Options.DefaultName)
                .Distinct();

        private static void Create<[DynamicallyAccessedMembers(Constructor)] T>(
            IServiceProvider services, string name)
            where T : class
        {
            // Options that are read through IOptionsSnapshot may depend on scoped services.
            AsyncServiceScope scope = services.CreateAsyncScope();
            try
            {
                scope.ServiceProvider.GetRequiredService<IOptionsFactory<T>>().Create(name);
            }
            finally
            {
                scope.DisposeAsync().AsTask().GetAwaiter().GetResult();
            }
        }
    }
}
