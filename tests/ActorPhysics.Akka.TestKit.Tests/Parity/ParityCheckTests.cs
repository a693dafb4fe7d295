using System.Text.Json;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Entities;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Parity;

public sealed class ParityCheckTests
{
    private const string RegisterOnDisk = "actorphysics.spaces = [ { name = flags, machine = register, storage = disk } ]";

    private static readonly string[] Differences =
        ["Only the test has the destination 'mail'", "'cards' takes Attempt only in the test", "not possible for 'register'", "a TimeProvider"];

    [Fact]
    public async Task What_only_the_test_supplies_fails_the_start_if_parity_is_required()
    {
        PhysicsConfigurationException refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(
            () => DiaryApp.StartWithAsync(services => SupplyTooMuch(services).RequireNodeParity(), RegisterOnDisk));

        Assert.All(Differences, each => Assert.Contains(each, refusal.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Otherwise_it_is_logged()
    {
        var warnings = new Warnings();

        await using DiaryApp app = await DiaryApp.StartWithAsync(services => SupplyTooMuch(warnings.AddTo(services)), RegisterOnDisk);

        Assert.All(Differences, each => Assert.Single(warnings.With(each)));
    }

    [Fact]
    public async Task Stand_ins_for_the_destinations_of_the_code_and_the_settings_are_no_difference()
    {
        await using DiaryApp app = await DiaryApp.StartAsync(
            services => services.RequireNodeParity().ReplaceDestinations(effects => effects
                .AddService<Charge, string>("cards", ReplyAsync)
                .AddService<Charge, string>("mail", ReplyAsync)),
            """
            actorphysics.effects.destinations = [ { name = mail, url = "http://127.0.0.1:1" } ]
            actorphysics.spaces = [ { name = prices, storage = disk } ]
            """);

        await app["anna"].AskAsync(new Pay());
        await app.WaitAsync();

        Assert.Equal("stand-in", await app.TextAsync("anna"));
    }

    [Fact]
    public void A_web_application_has_the_systems_clock_by_default() => Assert.Same(TimeProvider.System, ClockOfWebApplication(_ => { }));

    [Fact]
    public void A_clock_that_the_application_tries_to_add_afterwards_wins()
    {
        TimeProvider own = new FakeTimeProvider();
        IServiceCollection plain = new ServiceCollection().AddEntityClient().AddActorPhysicsMonitoring();
        plain.TryAddSingleton(own);
        using ServiceProvider services = plain.BuildServiceProvider();

        Assert.Same(own, services.GetService<TimeProvider>());
        Assert.Same(own, ClockOfWebApplication(later => later.TryAddSingleton(own)));
    }

    [Fact]
    public void An_unexpected_null_is_refused_in_a_request_and_left_out_of_a_response()
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.AddActorPhysics("json", physics => physics.AddEntity<Diary>("diary"));
        using WebApplication app = builder.Build();
        JsonSerializerOptions json = app.Services.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions;

        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<Person>("""{"name":null,"note":null}""", json));
        Assert.Equal("""{"note":null}""", JsonSerializer.Serialize(new Person(null!, null), json));
        Assert.Equal("""{"name":"a","note":"b"}""", JsonSerializer.Serialize(new Person("a", "b"), json));
    }

    private static TimeProvider ClockOfWebApplication(Action<IServiceCollection> afterwards)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.AddActorPhysics("clock", physics => physics.AddEntity<Diary>("diary"));
        afterwards(builder.Services);
        using WebApplication app = builder.Build();
        return app.Services.GetRequiredService<TimeProvider>();
    }

    private static Task<string> ReplyAsync(object request, string key, CancellationToken cancellation) => Task.FromResult("stand-in");

    private static IServiceCollection SupplyTooMuch(IServiceCollection services) => services
        .RemoveAll<TimeProvider>()
        .UseActorPhysicsInMemory(new FakeTimeProvider())
        .ReplaceDestinations(effects => effects.AddService<Charge, string>("mail", ReplyAsync).AddService<Attempt, string>("cards", ReplyAsync));

    private sealed record Person(string Name, string? Note);
}
