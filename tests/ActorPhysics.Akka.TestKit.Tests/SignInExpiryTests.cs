using System.Security.Claims;
using ActorPhysics.Akka.Testing.Tests.Keys;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class SignInExpiryTests
{
    [Fact]
    public async Task A_stream_of_events_ends_with_its_callers_sign_in()
    {
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            app =>
            {
                app.MapGet(
                    "/in", (HttpContext http) => http.SignInAsync(new ClaimsPrincipal(new ClaimsIdentity("test"))));
                app.MapGet("/", (EntityClient entities) => entities.States<PurseState>().WatchAsEvents("a"))
                    .RequireAuthorization();
            },
            services => services.AddAuthorization().AddAuthentication()
                .AddBearerToken(bearer => bearer.BearerTokenExpiration = TimeSpan.FromHours(1)));
        using var signIn = System.Text.Json.JsonDocument.Parse(await service.Http.GetStringAsync("/in"));
        service.Http.DefaultRequestHeaders.Authorization =
            new("Bearer", signIn.RootElement.GetProperty("accessToken").GetString());
        using var patience = new CancellationTokenSource(Eventually.Patience);
        using var stream = new StreamReader(await service.Http.GetStreamAsync("/", patience.Token));

        service.Time.Advance(TimeSpan.FromMinutes(59));
        await service.Entities.AddAsync("a", 7);
        while (await stream.ReadLineAsync(patience.Token) is var line
            && !line!.Contains("\"cents\":7", StringComparison.Ordinal))
        {
        }

        service.Time.Advance(TimeSpan.FromMinutes(2));
        Assert.DoesNotContain("data:", await stream.ReadToEndAsync(patience.Token), StringComparison.Ordinal);
    }
}
