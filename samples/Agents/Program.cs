using ActorPhysics.Samples;
using ActorPhysics.Samples.Agents;
using ActorPhysics.Samples.Agents.Audit;
using ActorPhysics.Samples.Agents.Mock;
using Microsoft.Extensions.Logging;

if (args is ["--audit"])
{
    return await DemoRun.InTemporaryFolderAsync("agents", Scenario.RunAsync);
}

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Microsoft.Hosting.Lifetime", LogLevel.Information);

// The mock stands in for whichever of the two addresses is not set.
IConfigurationSection settings = builder.Configuration.GetSection("Agents");
await using MockProvider? mock = settings["Endpoint"] is null || settings["Tools"] is null
    ? await MockProvider.StartAsync(pausePerToken: TimeSpan.FromMilliseconds(80))
    : null;
settings["Endpoint"] ??= mock?.Endpoint;
settings["Tools"] ??= mock?.Tools;

await builder.AddAgents().Build().MapAgents().RunActorPhysicsAsync();
return Environment.ExitCode;
