using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>A web service on a free loopback port, with problem details for entities.</summary>
internal static class LoopbackService
{
    public static async Task<WebApplication> StartAsync(Action<WebApplication> map)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        WebApplication app = builder.Build();
        app.UseEntityProblemDetails();
        map(app);
        await app.StartAsync(CancellationToken.None);
        return app;
    }
}
