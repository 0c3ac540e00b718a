using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Creates options again if the shared values change during the binding.</summary>
    /// <remarks>The binder reads key by key, so it could pair an old Min with a new Max.</remarks>
    internal sealed class ConsistentOptionsFactory<
        [DynamicallyAccessedMembers(SharedConfigurationOptions.Constructor)] T>
        : OptionsFactory<T>, IOptionsFactory<T>
        where T : class
    {
        public ConsistentOptionsFactory(IEnumerable<IConfigureOptions<T>> setups,
            IEnumerable<IPostConfigureOptions<T>> postConfigures,
            IEnumerable<IValidateOptions<T>> validations)
            : base(setups, postConfigures, validations)
        {
        }

        T IOptionsFactory<T>.Create(string name)
        {
            while (true)
            {
                using OptionsCreation creation = OptionsCreation.Begin();
                try
                {
                    T options = Create(name);
                    if (!creation.IsTorn)
                    {
                        return options;
                    }
                }
                catch (Exception) when (creation.IsTorn)
                {
                    // A mixture of two valid versions can be invalid.
                }
            }
        }
    }
}
