using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Outbox;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosting.Tests.Configuration;

public sealed class DestinationPolicyTests
{
    public static TheoryData<string, DestinationPolicy, string> WrongInCode => new()
    {
        { "cards", new() { MaxInFlight = 0 }, "MaxInFlight must be from 1" },
        { "cards", new() { RatePerSecond = double.NaN }, "RatePerSecond must be from 0.001" },
        { "cards", new() { Timeout = Timeout.InfiniteTimeSpan }, "Timeout must be from 10 ms" },
        { "cards", new() { MinBackoff = TimeSpan.FromSeconds(2), MaxBackoff = TimeSpan.FromSeconds(1) }, "MinBackoff must not be longer" },
        { "cards", new() { MaxAttempts = -1 }, "MaxAttempts must be from 1" },
        { "cards", new() { MaxBacklog = 0 }, "MaxBacklog must be from 1" },
        { "$timer", new(), "$timers and $entity" },
    };

    [Fact]
    public void The_settings_go_before_the_code_and_the_code_before_the_defaults()
    {
        NodeOptions options = NodeOptions.FromText("""
            actorphysics.effects {
              max-attempts = 7
              policies = [ { name = cards, rate-per-second = 0.5, max-backoff = 10 ms }, { name = "$timers", max-backlog = 5 } ]
            }
            """);
        using ServiceProvider services = new ServiceCollection().AddStandaloneActorPhysics(options)
            .AddDestinationPolicy("cards", new DestinationPolicy { MaxInFlight = 2, RatePerSecond = 9 }).BuildServiceProvider();
        OutboxPolicy defaults = options.Effects.ToPolicy();

        Dictionary<string, OutboxPolicy> named =
            NodePolicies.Merge(defaults, services.GetRequiredService<EffectDeliverers>(), options.Effects.Policies);

        var backoff = TimeSpan.FromMilliseconds(10);
        Assert.Equal((7U, 1_000_000L), (defaults.MostAttempts, defaults.MostBacklog));
        Assert.Equal(
            defaults with { MostInFlight = 2, HasOwnSlots = true, RatePerSecond = 0.5, MinBackoff = backoff, MaxBackoff = backoff }, named["cards"]);
        Assert.Equal(defaults with { MostBacklog = 5 }, named["$timers"]);
    }

    [Theory]
    [InlineData("{ name = a, rate-per-second = 0 }", "is out of range: from 0.001 to 1000000")]
    [InlineData("{ name = a, rate-per-second = fast }", "is not a number")]
    [InlineData("{ name = a, max-in-flite = 1 }", "max-in-flight")]
    [InlineData("{ name = a, min-backoff = 2 s, max-backoff = 1 s }", "min-backoff must not be longer than max-backoff")]
    [InlineData("{ name = \"$timer\" }", "$timers and $entity")]
    [InlineData("{ name = a }, { name = a }", "policies[1].name")]
    [InlineData("{ timeout = 1 s }", "policies[0].name: is required")]
    public void A_wrong_policy_in_the_settings_is_refused(string policies, string error) => Assert.Contains(
        error,
        Assert.Throws<ConfigurationException>(() => NodeOptions.FromText($"actorphysics.effects.policies = [ {policies} ]")).Message,
        StringComparison.Ordinal);

    [Theory]
    [MemberData(nameof(WrongInCode))]
    public void A_wrong_policy_in_code_is_refused(string name, DestinationPolicy policy, string error) => Assert.Contains(
        error, Assert.Throws<ArgumentException>(() => new EffectDeliverers().SetPolicy(name, policy)).Message, StringComparison.Ordinal);
}
