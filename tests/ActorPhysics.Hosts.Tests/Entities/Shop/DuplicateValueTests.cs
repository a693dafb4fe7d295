using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;
using static ActorPhysics.Hosts.Tests.Entities.Shop.TwoBuildsTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DuplicateValueTests
{
    [Theory]
    [BothHosts]
    public async Task Values_that_a_step_makes_equal_are_named_in_the_log(Host host)
    {
        bool isDeployed = false;
        await using HostCluster cluster = await Customers.StartAsync(
            host, machines => _ = isDeployed ? machines.AddEntity<Holder<Lowering>>("member") : machines.AddEntity<Holder<Unindexed>>("member"));
        await cluster.UntilEntitiesAreCurrentAsync();
        await Task.WhenAll(Enumerable.Range(0, 1200).Select(i => StoreAsync($"{i}", $"m{i:0000}")));
        await StoreAsync("early", "M0007");
        await StoreAsync("late", " m1199");
        await StoreAsync("unreadable", "other", name: "Mononym");

        await cluster.StopAsync(1);
        isDeployed = true;
        await cluster.StartAsync(1);

        await HostCluster.UntilAsync(() => Task.FromResult(cluster.Transcript.Any(IsReport)));
        string report = cluster.Transcript.First(IsReport);
        Assert.Contains("2 states of member repeat another one's unique Email", report);
        Assert.Contains("The first are '7' and 'early', '1199' and 'late'", report);

        static bool IsReport(string line) => line.Contains("another one's unique", StringComparison.Ordinal);

        Task StoreAsync(string id, string email, string name = "Anna Smith") =>
            cluster.EntitiesOf(1).Get<Holder<Unindexed>>(id).AskAsync(new Unindexed { Email = email, Name = name });
    }
}
