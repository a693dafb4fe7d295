using System.ClientModel;
using System.ClientModel.Primitives;
using Microsoft.Extensions.Hosting;
using OpenAI;

[assembly: StoredWithOptions(typeof(AIJsonUtilities), nameof(AIJsonUtilities.DefaultOptions), typeof(ChatMessage), typeof(AIContent))]

namespace ActorPhysics.Samples.Agents;

internal sealed record Settings(Uri Endpoint, Uri Tools, string Model = "mock", string Key = "none", string Files = "agents-files");

public static class Setup
{
    public const int CallsPerTenant = 8;

    private static readonly TimeSpan LongestCall = TimeSpan.FromMinutes(10);

    public static WebApplicationBuilder AddAgents(this WebApplicationBuilder builder)
    {
        Settings settings = builder.Configuration.GetRequiredSection("Agents").Get<Settings>()!;
        builder.Services.AddSingleton(Connect(settings)).AddSingleton(new FileStore(settings.Files)).AddSingleton<Model>().AddSingleton<Tools>();
        builder.Services.AddHttpClient(Tools.Destination, client => client.BaseAddress = settings.Tools);
        builder.Services.AddLocalViewers(builder.Environment.IsDevelopment());
        builder.Services.UseTenantValue("tenant").AddDestinationPolicy(
            Model.Destination,
            new DestinationPolicy
            {
                Timeout = LongestCall,
                MaxAttempts = 6,
                MaxRunningPerKey = CallsPerTenant,
                ProxyRetries = false,
            });
        builder.AddActorPhysics("agents", physics =>
        {
            physics.DrainSeconds = (int)LongestCall.TotalSeconds;
            physics.AddEntity<Chat>("chat").AddEntity<Document>("document").AddEntity<Passage>("passage").ConfigureEffects(AddServices);
        });
        return builder;
    }

    private static IChatClient Connect(Settings settings)
    {
        // The node retries, so that it knows of every attempt that may be billed.
        var options = new OpenAIClientOptions { Endpoint = settings.Endpoint, RetryPolicy = new ClientRetryPolicy(maxRetries: 0) };

        // By default the client gives up on a model that thinks in silence for 100 seconds.
        options.NetworkTimeout = LongestCall;
        return new OpenAIClient(new ApiKeyCredential(settings.Key), options).GetChatClient(settings.Model).AsIChatClient();
    }

    private static void AddServices(EffectDeliverers effects, IServiceProvider services)
    {
        Tools tools = services.GetRequiredService<Tools>();
        effects.AddService<Prompt, ChatMessage>(Model.Destination, services.GetRequiredService<Model>().CompleteAsync);
        effects.AddService<ToolCall, ChatMessage>(Tools.Destination, tools.RunAsync);
        effects.AddHttpService<Acquire, string>("resources", new() { Client = tools.Connect, Path = acquire => $"acquire/{acquire.Resource}" });
        effects.AddHttpService<Release>("resources", new() { Client = tools.Connect, Path = release => $"release/{release.Resource}" });
    }
}
