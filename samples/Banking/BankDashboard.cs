using ActorPhysics.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Banking;

/// <summary>Serves the dashboard from this process, because every vault is killed sooner or later.</summary>
internal static class BankDashboard
{
    public static async Task<WebApplication> StartAsync(ActorPhysicsClient client)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(PaymentService.WithoutErrorPages);
        builder.Logging.ClearProviders();
        WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard(client, "/").AllowAnonymous();
        await app.StartAsync(CancellationToken.None);
        Console.WriteLine($"The dashboard is at {app.Urls.Single()}/ until the run ends; --minutes makes it longer.");
        return app;
    }
}
