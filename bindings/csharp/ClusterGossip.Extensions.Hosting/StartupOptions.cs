using System;
using System.Collections.Generic;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Finds the options that use <c>ValidateOnStart</c>.</summary>
    /// <remarks>
    /// .NET does not list them, but its <see cref="IStartupValidator"/> reads each instance through
    /// the options cache, where the reads are recorded. Using the validator itself as the check
    /// would let one invalid type hide the errors of all other types.
    /// </remarks>
    internal static class StartupOptions
    {
        [ThreadStatic]
        private static List<Action>? recorded;

        /// <summary>For each options instance, a function that binds and validates it.</summary>
        /// <exception cref="InvalidOperationException">The cache is not this package's.</exception>
        internal static List<Action> List(IServiceProvider services)
        {
            if (!(services.GetService<IOptionsMonitorCache<EarlyStart>>()
                is ConsistentOptionsCache<EarlyStart>))
            {
                throw new InvalidOperationException("The options types cannot be found, because the"
                    + " application replaces IOptionsMonitorCache. List them in the callback of"
                    + " AddClusterGossipValidatedConfiguration.");
            }
            IStartupValidator validator = services.GetRequiredService<IStartupValidator>();
            List<Action> found = recorded = new List<Action>();
            try
            {
                validator.Validate();
            }
            finally
            {
                recorded = null;
            }
            return found;
        }

        /// <summary>False unless <see cref="List"/> is running on this thread.</summary>
        internal static bool TryRecord<T>(Func<T> create)
            where T : class
        {
            // Creating EarlyStart starts a node, which is no check.
            if (typeof(T) != typeof(EarlyStart))
            {
                recorded?.Add(() => create());
            }
            return recorded != null;
        }
    }
}
