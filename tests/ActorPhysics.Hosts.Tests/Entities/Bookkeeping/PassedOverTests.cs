using ActorPhysics.Entities.Jobs;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>A restored billing run passes over a customer whom the restore has erased.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PassedOverTests
{
    private const string Reason = "passed over";

    [Fact]
    public async Task Its_letter_bills_the_customer_once_that_is_put_back()
    {
        await using var site = new Site(Host.Standalone, nodes: 1, new Provider());
        await site.StartAsync();
        await site.OutboxAsync("pause", "--timers");
        await Task.WhenAll("abc".Select(id => site.Entities.Get<Customer>($"{id}").AskAsync(new SignUp($"{id}"))));
        await site.Entities.Get("run", "may").AskAsync(new StartJob<BillCustomer>(new("may"), PerSecond: 2));
        Backup backup = await site.BackUpAsync(toFile: false);
        await site.Entities.Get<Customer>("c").AskAsync(new Forget(InOneCommit: true));
        await site.RestoreAsync(backup);
        await site.OutboxAsync("resume", "--timers");
        await HostCluster.UntilAsync(async () => (await site.OutboxAsync("--dead")).Contains(Reason, StringComparison.Ordinal));

        Assert.True(await site.BringBackErasedAsync("customer", "c"));
        Assert.StartsWith("1 ", await site.Cluster.SucceedsAsync("outbox", "requeue", "--reason", Reason), StringComparison.Ordinal);
        await site.ReleaseAsync();

        await new Inspector(site).UntilAtRestAsync();
        Assert.Equal(1, (await site.Entities.States<CustomerState>().GetAsync("c"))!.Bills);
    }
}
