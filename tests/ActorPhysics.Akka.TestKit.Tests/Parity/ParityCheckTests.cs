using ActorPhysics.Akka.Configuration;
using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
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
    public void Each_way_to_host_a_node_registers_a_clock_and_keeps_that_of_the_application()
    {
        TimeProvider own = new FakeTimeProvider();

        Assert.Same(TimeProvider.System, ClockOf(new ServiceCollection().AddEntityClient()));
        Assert.Same(TimeProvider.System, ClockOf(new ServiceCollection().AddActorPhysicsMonitoring()));
        Assert.Same(own, ClockOf(new ServiceCollection().AddSingleton(own).AddEntityClient().AddActorPhysicsMonitoring()));

        static object? ClockOf(IServiceCollection services) => services.Last(each => each.ServiceType == typeof(TimeProvider)).ImplementationInstance;
    }

    private static Task<string> ReplyAsync(object request, string key, CancellationToken cancellation) => Task.FromResult("stand-in");

    private static IServiceCollection SupplyTooMuch(IServiceCollection services) => services
        .RemoveAll<TimeProvider>()
        .UseActorPhysicsInMemory(new FakeTimeProvider())
        .ReplaceDestinations(effects => effects.AddService<Charge, string>("mail", ReplyAsync).AddService<Attempt, string>("cards", ReplyAsync));
}
