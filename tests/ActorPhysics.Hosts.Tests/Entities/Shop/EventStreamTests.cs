using ActorPhysics.Entities;
using ActorPhysics.Http;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

#pragma warning disable MA0040 // The only tokens at hand are those of the web service's lifetime.

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EventStreamTests
{
    [Fact]
    public async Task A_stream_asks_not_to_be_buffered_is_never_quiet_and_outlasts_a_state_that_cannot_be_written()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1);
        await using WebApplication service = await LoopbackService.StartAsync(app => app.MapGet("/", () => entities.States<CustomerState>()
            .WatchAllAsEvents(view: customer => customer.Name == "Nan" ? double.NaN : customer.Name)));
        service.Services.GetRequiredService<IOptions<EntityHttpOptions>>().Value.KeepAliveInterval = TimeSpan.FromMilliseconds(20);
        await entities.Get<Customer>("a").AskAsync(new Rename("Nan"));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        using HttpResponseMessage response = await http.GetAsync(new Uri(service.Urls.Single()), HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        async Task ReadThroughAsync(string wanted)
        {
            while ((await lines.ReadLineAsync().WaitAsync(Customers.Patience) ?? throw new EndOfStreamException(wanted)) != wanted)
            {
            }
        }

        Assert.Equal(["no"], response.Headers.GetValues("X-Accel-Buffering"));
        await ReadThroughAsync("event: omitted");
        Assert.Equal("""data: {"id":"a"}""", await lines.ReadLineAsync());
        await ReadThroughAsync(":");
        await entities.Get<Customer>("a").AskAsync(new Rename("Anna"));
        await ReadThroughAsync("""data: {"id":"a","state":"Anna"}""");
    }
}
