using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>The limit is no setting, so each test takes 30 seconds without using the CPU.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class HungHandlerTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task A_handler_at_its_limit_is_logged_and_counted_once_whether_or_not_its_caller_still_waits()
    {
        using var metrics = new Measurements();
        await using HostCluster cluster = await StartAsync("hung");
        EntityClient patient = cluster.EntitiesOf(1).WithTimeout(Patience);
        EntityClient impatient = patient.WithTimeout(TimeSpan.FromSeconds(25));
        await patient.Get<Wallet>("left").AskAsync(new Run("its shard serves"));
        var provider = new TaskCompletionSource();
        Run hang = Wallet.Hook(provider.Task.Wait);

        await Task.WhenAll(
            Assert.ThrowsAsync<OutcomeUnknownException>(() => impatient.Get<Wallet>("left").AskAsync(hang)),
            EntityCluster.FailsAsync(EntityFailure.HandlerFailed, () => patient.Get<Wallet>("awaited").AskAsync(hang)));
        await patient.Get<Wallet>("left").AskAsync(new Run("the entity goes on"));
        provider.SetResult();

        Assert.Single(cluster.Transcript, line => line.Contains("hung/left failed to handle Run", StringComparison.Ordinal));
        Assert.Single(cluster.Transcript, line => line.Contains("hung/awaited failed to handle Run", StringComparison.Ordinal));

        // Two calls hung, and two did not.
        Assert.Equal(4, metrics.Of("entity.call.duration", "hung").Count());
    }

    [Fact]
    public async Task A_handler_of_a_remote_transaction_is_logged_at_its_limit()
    {
        await using HostCluster cluster = await StartAsync("wallet");
        await cluster.UntilEntitiesAreCurrentAsync();

        // A client that doubts a stalled node sends again, and each run of the handler is logged.
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(
            new ClientOptions { Nodes = [cluster.AddressOf(1)], ConnectTimeout = Patience, RequestTimeout = Patience, AttemptTimeout = Patience });
        EntityClient remote = EntityClient.Remote(client).WithTimeout(Patience);
        var provider = new TaskCompletionSource();
        Run hang = Wallet.Hook(provider.Task.Wait);

        await EntityCluster.FailsAsync(
            EntityFailure.HandlerFailed, () => remote.TransactAsync(transaction => transaction.Get("wallet", "a").AskAsync(hang)));
        string[] whileBlocked = [.. cluster.Transcript];
        provider.SetResult();

        Assert.Single(whileBlocked, line => line.Contains("wallet/a failed to handle Run", StringComparison.Ordinal));
    }

    /// <summary>The type's name tells its measurements from those of other tests.</summary>
    private static Task<HostCluster> StartAsync(string type) =>
        EntityCluster.New(Host.Standalone, (_, machines) => machines.AddEntity<Wallet>(type), nodes: 1).StartAsync();
}
