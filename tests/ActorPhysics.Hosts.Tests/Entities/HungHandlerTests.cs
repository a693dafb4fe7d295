using ActorPhysics.Client;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class HungHandlerTests
{
    /// <summary>The limit is no setting, so this takes 30 seconds without using the CPU.</summary>
    [Fact]
    public async Task A_handler_at_its_limit_is_logged_once_whether_or_not_its_caller_still_waits()
    {
        await using HostCluster cluster = await EntityCluster.New(Host.Standalone, nodes: 1).StartAsync();
        EntityClient patient = cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromMinutes(3));
        EntityClient impatient = patient.WithTimeout(TimeSpan.FromSeconds(25));
        await patient.Get<Wallet>("left").AskAsync(new Run("its shard serves"));
        var provider = new TaskCompletionSource();
        Run hang = Wallet.Hook(provider.Task.Wait);

        await Task.WhenAll(
            Assert.ThrowsAsync<OutcomeUnknownException>(() => impatient.Get<Wallet>("left").AskAsync(hang)),
            EntityCluster.FailsAsync(EntityFailure.HandlerFailed, () => patient.Get<Wallet>("awaited").AskAsync(hang)));
        await patient.Get<Wallet>("left").AskAsync(new Run("the entity goes on"));
        provider.SetResult();

        Assert.Single(cluster.Transcript, line => line.Contains("wallet/left failed to handle Run", StringComparison.Ordinal));
        Assert.Single(cluster.Transcript, line => line.Contains("wallet/awaited failed to handle Run", StringComparison.Ordinal));
    }
}
