using System.Net;
using ActorPhysics.Akka.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

/// <summary>The whole service, with its own empty node in memory.</summary>
public sealed class ServiceTests
{
    [Fact]
    public async Task The_service_starts()
    {
        var time = new FakeTimeProvider();
        await using var factory = new WebApplicationFactory<Program>();
        var app = factory.WithWebHostBuilder(web => web.ConfigureServices(services => services.UseActorPhysicsInMemory(time).RequireNodeParity()));
        using HttpClient http = app.CreateClient();

        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/healthz")).StatusCode);
    }
}
