using System;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>A section of the configuration that belongs to one node.</summary>
    internal sealed class NodeSection : IConfigureOptions<GossipHostOptions>
    {
        internal NodeSection(string name, IConfiguration section)
        {
            Name = name;
            Section = section;
        }

        internal string Name { get; }

        internal IConfiguration Section { get; }

        /// <summary>
        /// The options of a node. What code sets without a name counts for all nodes, but a section
        /// counts only for its own.
        /// </summary>
        internal static GossipHostOptions OptionsOf(IServiceProvider services, string name)
        {
            if (name.Length == 0)
            {
                return services.GetRequiredService<IOptions<GossipHostOptions>>().Value;
            }
            GossipHostOptions options = new GossipHostOptions();
            foreach (var step in services.GetServices<IConfigureOptions<GossipHostOptions>>())
            {
                if (step is NodeSection section)
                {
                    section.Configure(name, options);
                    continue;
                }
                step.Configure(options);
                (step as IConfigureNamedOptions<GossipHostOptions>)?.Configure(name, options);
            }
            foreach (var step in services.GetServices<IPostConfigureOptions<GossipHostOptions>>())
            {
                step.PostConfigure(Options.DefaultName, options);
                step.PostConfigure(name, options);
            }
            return options;
        }

        public void Configure(GossipHostOptions options) => Configure(string.Empty, options);

        internal void Configure(string name, GossipHostOptions options)
        {
            if (name == Name)
            {
                ConfigurationReader.Read(Section, options);
            }
        }
    }
}
