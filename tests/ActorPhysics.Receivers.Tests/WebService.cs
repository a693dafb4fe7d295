using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace ActorPhysics.Receivers.Tests;

/// <summary>Kestrel on a free loopback port.</summary>
internal static class WebService
{
    public static async Task<WebApplication> StartAsync(Action<IApplicationBuilder> configure)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        WebApplication service = builder.Build();
        configure(service);
        await service.StartAsync(CancellationToken.None);
        return service;
    }

    public static Uri At(this WebApplication service, string path) => new(service.Urls.First() + path);
}
