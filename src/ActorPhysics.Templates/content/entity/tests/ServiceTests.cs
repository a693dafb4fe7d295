using System.Net.Http.Json;
using ActorPhysics.Akka.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

/// <summary>The whole service, with its own empty node in memory.</summary>
public sealed class ServiceTests
{
    [Fact]
    public async Task Transferred_money_is_still_there_a_year_later()
    {
        var time = new FakeTimeProvider();
        await using var factory = new WebApplicationFactory<Program>();
        var app = factory.WithWebHostBuilder(web => web.ConfigureServices(services => services.UseActorPhysicsInMemory(time).RequireNodeParity()));
        using HttpClient http = app.CreateClient();
        (await http.PostAsJsonAsync("/deposits", new Deposit("anna", 500))).EnsureSuccessStatusCode();
        (await http.PostAsJsonAsync("/transfers", new { from = "anna", to = "ben", cents = 200 })).EnsureSuccessStatusCode();

        time.Advance(TimeSpan.FromDays(365));
        await app.Services.WaitForOwedWorkAsync(); // for the timers that are due by now, and all that follows from them

        Assert.Equal(new Balance(200), await http.GetFromJsonAsync<Balance>("/accounts/ben"));
    }
}
