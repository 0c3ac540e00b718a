using System.Linq;
using System.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ClusterGossip.Tests
{
    /// <content>What .NET's binder and options cache would hide.</content>
    public sealed partial class ValidatedConfigurationTests
    {
        public void TyposInsideCollectionsAreRejected()
        {
            // A typo in a lower layer is no reason to reject a shared value.
            lower["Shop:Quota:silver"] = "1O";
            using IHost host = Started();
            foreach (string path in "Shop:Quota:gold Shop:Ports:0 Shop:Tiers:0:Size".Split())
            {
                Share(host, path, 7);
                Share(host, path, "25O");
                Check.Equal("7", Config(host)[path]);
                Check.Contains(path, Ready(host).Description);
            }
            Share(host, "Shop:Quota", Json("{'iron': 1, 'tin': '25O'}"));
            Check.Equal("gold", Current(host).Quota.Keys.Single());
            Check.Equal(0, Logged.Count(line => line.Id.Name == "ConfigurationProblem"));
        }

        public void RuleSeesTheCandidateOfAnotherOptionsType()
        {
            lower["Tier:Size"] = "10";
            using IHost host = Started(builder =>
            {
                builder.Services.AddOptions<Tier>().BindConfiguration("Tier");
                builder.Services.AddOptions<Shop>().Validate<IOptionsMonitor<Tier>>(
                    (shop, tier) => shop.Limit <= tier.CurrentValue.Size);
            });
            var monitor = host.Services.GetRequiredService<IOptionsMonitor<Tier>>();
            Check.Equal(10, monitor.CurrentValue.Size);
            Share(host, "Tier:Size", 0);
            Check.Equal(10, monitor.CurrentValue.Size);
            Check.Contains("config:Tier:Size", Ready(host).Description);
            Share(host, "Shop:Limit", 20);
            Share(host, "Tier:Size", 20);
            Check.Equal(20, Current(host).Limit);
            Check.Equal(HealthStatus.Healthy, Ready(host).Status);
        }

        public void ChangeDuringBindingNeverMixesTwoVersions()
        {
            rule = shop => shop.Min <= shop.Max;
            using ThreadLocal<Thread> interruption = new();
            using IHost host = Started(builder => builder.Services.Configure<Shop>(shop =>
            {
                interruption.Value?.Start();
                interruption.Value?.Join();
                interruption.Value = null;
                shop.Max = builder.Configuration.GetValue<int>("Shop:Max");
            }));
            // The first mixture would pass the rule, and the second would fail it.
            foreach (int next in new[] { 100, 10 })
            {
                interruption.Value = new Thread(
                    () => Share(host, "Shop", Json($"{{'Min': {next}, 'Max': {next}}}")));
                using IServiceScope scope = host.Services.CreateScope();
                var shop = scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Shop>>().Value;
                Check.Equal(next, shop.Min);
                Check.Equal(next, shop.Max);
            }
        }

        public void WrongShapesAndUnknownFieldsAreLogged()
        {
            using IHost host = Started();
            Share(host, "Shop:Admins", "[ann,bob]");
            AwaitLine("ConfigurationProblem", "config:Shop:Admins is a single value");
            Share(host, "Shop", "{Limit: 9}");
            AwaitLine("ConfigurationProblem", "config:Shop is a single value");
            Share(host, "Shop:Limit", Json("{'a': 1}"));
            AwaitLine("ConfigurationProblem", "config:Shop:Limit:a is not read");
            Share(host, "Shop", Json("{'Name': 'shop', 'Added': 1}"));
            AwaitLine("ConfigurationProblem", "config:Shop:Added is not read");
            Check.Equal("shop", Current(host).Name);
        }

        public void FieldThatOnlyTheReplacedItemHasIsLogged()
        {
            lower["Shop:Tiers:0:Rate"] = "2";
            using IHost host = Started();
            Share(host, "Shop:Tiers", Json("[{'Size': 4}, {'Size': 5}]"));
            AwaitLine("ConfigurationProblem", "config:Shop:Tiers:0:Rate is missing");
            Check.Equal(1, Logged.Count(line => line.Id.Name == "ConfigurationProblem"));
            Check.Equal(50, Current(host).Tiers[1].Rate);
        }

        private sealed class Tier
        {
            public int Size { get; set; }

            public int Rate { get; set; } = 50;
        }
    }
}
