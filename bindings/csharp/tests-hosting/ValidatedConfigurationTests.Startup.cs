using System;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Tests
{
    /// <content>The overload that checks all types that use ValidateOnStart.</content>
    public sealed partial class ValidatedConfigurationTests
    {
        public void PrefixAloneChecksEveryStartupTypeAndItsShape()
        {
            lower.Remove("Shop:Limit");
            writer.Share("config:Shop:Limit", 2);
            writer.Share("config:Outlet:Limit", "25O");
            using IHost host = CheckingStartupOptions(builder => builder.Services
                .AddOptions<Shop>("outlet").BindConfiguration("Outlet").ValidateOnStart());
            host.Start();
            Share(host, "Shop:Limit", -1);
            Share(host, "Shop:Admins", "ann");
            Share(host, "Shop:Name", "shop");
            Check.Equal((2, 3, "shop"),
                (Current(host).Limit, Current(host).Admins.Count, Current(host).Name));
            Check.Contains("config:Outlet:Limit, config:Shop:Admins, config:Shop:Limit.",
                Ready(host).Description);
        }

        public void ListChecksNoOtherStartupType()
        {
            using IHost host = Started(builder => builder.Services
                .AddOptions<Outlet>().BindConfiguration("Outlet").ValidateOnStart());
            NodeOf(host).Share("config:Outlet:Limit", "25O");
            AwaitLine("ChangeRefused", "is in effect");
            Check.Equal(HealthStatus.Healthy, Ready(host).Status);
        }

        public void PrefixAloneBindsAgainIfTheValuesChangeMeanwhile()
        {
            // The host also binds in the background, which must not take the action.
            using var meanwhile = new ThreadLocal<Action>();
            using IHost host = CheckingStartupOptions(builder => builder.Services
                .AddOptions<Outlet>().Configure<IConfiguration>((outlet, all) =>
                {
                    outlet.Limit = all.GetValue<int>("Outlet:Limit");
                    Action action = meanwhile.Value;
                    meanwhile.Value = null;
                    action?.Invoke();
                    outlet.Copy = all.GetValue<int>("Outlet:Limit");
                }).ValidateOnStart());
            host.Start();
            meanwhile.Value = () => Task.Run(() => Share(host, "Outlet:Limit", 5)).Wait();
            Outlet bound = host.Services.GetRequiredService<IOptionsFactory<Outlet>>().Create("");
            Check.Equal((5, 5), (bound.Limit, bound.Copy));
        }

        public void PrefixAloneRefusesAnotherOptionsCache()
        {
            using IHost host = CheckingStartupOptions(builder => builder.Services
                .AddSingleton(typeof(IOptionsMonitorCache<>), typeof(OwnCache<>)));
            Check.Contains("List them",
                Check.Throws<InvalidOperationException>(host.Start).Message);
        }

        private IHost CheckingStartupOptions(Action<HostApplicationBuilder> more) =>
            Build($"'Seeds': '{writer.Address}'", builder =>
            {
                builder.Configuration.AddInMemoryCollection(lower);
                builder.AddClusterGossipValidatedConfiguration("config:");
                builder.Services.AddOptions<Shop>().BindConfiguration("Shop")
                    .Validate(shop => rule(shop)).ValidateOnStart();
                more(builder);
            });

        private sealed class Outlet
        {
            public int Limit { get; set; }

            public int Copy { get; set; }
        }

        private sealed class OwnCache<T> : OptionsCache<T>
            where T : class
        {
        }
    }
}
