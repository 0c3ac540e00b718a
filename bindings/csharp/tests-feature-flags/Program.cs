// Tests the hosting guide's kill switch with Microsoft.FeatureManagement, for each way to define a
// flag. test-dotnet.sh runs it if NuGet is reachable.
using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
{
    ["Gossip:Isolated"] = "true",
    ["FeatureManagement:Plain"] = "true",
    ["FeatureManagement:Filtered:EnabledFor:0:Name"] = "Percentage",
    ["FeatureManagement:Filtered:EnabledFor:0:Parameters:Value"] = "100",
    ["feature_management:feature_flags:0:id"] = "Listed",
    ["feature_management:feature_flags:0:enabled"] = "true",
});
builder.Services.AddClusterGossip(builder.Configuration.GetSection("Gossip"));
builder.Services.AddFeatureManagement();
builder.Services.Configure<ConfigurationFeatureDefinitionProviderOptions>(
    o => o.CustomConfigurationMergingEnabled = true);
builder.AddClusterGossipValidatedConfiguration("config:",
    shared => shared.Validate(all => all.GetValue<bool>("FeatureManagement:Plain")));
using IHost host = builder.Build();
await host.StartAsync();

var values = host.Services.GetRequiredService<ISharedValues>();
int failures = 0;
bool mergesBothSchemas = typeof(IFeatureManager).Assembly.GetName().Version >= new Version(4, 7);
foreach (string flag in "Plain Filtered Listed".Split())
{
    await TurnsOff(flag, "config:feature_management:feature_flags:" + flag,
        new Dictionary<string, object> { ["id"] = flag, ["enabled"] = false });
    if (flag == "Plain" || mergesBothSchemas)
    {
        await TurnsOff(flag, "config:FeatureManagement:" + flag, "false");
    }
}
values.Share("config:FeatureManagement:Plain", "ture");
await Expect("Plain", true, "after a typo");
await host.StopAsync();
return failures;

async Task TurnsOff(string flag, string key, object value)
{
    await Expect(flag, true, "at first");
    values.Share(key, value);
    await Expect(flag, false, "after sharing " + key);
    values.Unshare(key);
    await Expect(flag, true, "after unsharing " + key);
}

async Task Expect(string flag, bool expected, string step)
{
    ((IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>()).Reload();
    if (await host.Services.GetRequiredService<IFeatureManager>().IsEnabledAsync(flag) != expected)
    {
        Console.WriteLine($"FAIL  {flag} should be {expected} {step}");
        failures++;
    }
}
