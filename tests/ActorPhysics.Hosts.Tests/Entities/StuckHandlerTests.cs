using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StuckHandlerTests
{
    [Fact]
    public async Task The_health_names_a_stuck_handler_and_a_changed_state_gives_its_request_one_more_try()
    {
        await using HostCluster cluster = await EntityCluster.New(Host.Standalone, nodes: 1).StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromMinutes(2));
        using var gate = new ManualResetEventSlim();
        int runs = 0;
        Run block = Wallet.Hook(() =>
        {
            Interlocked.Increment(ref runs);
            gate.Wait(TimeSpan.FromMinutes(3), CancellationToken.None);
        });
        Task BodyAsync(EntityTransaction transaction) =>
            transaction.Get<Wallet>("anna").AskAsync(block, cancellation: CancellationToken.None);

        for (int run = 1; run <= 2; run++)
        {
            using var cancellation = new CancellationTokenSource();
            Task stuck = entities.TransactAsync(BodyAsync, cancellation.Token);
            await HostCluster.UntilAsync(() => Task.FromResult(runs == run));
            await cancellation.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stuck);
            await entities.Get<Wallet>("anna").AskAsync(new Add(1), cancellation: CancellationToken.None);
        }

        string refusal = await EntityCluster.FailsAsync(
            EntityFailure.HandlerFailed, () => entities.Get<Wallet>("anna").AskAsync(block));
        string health = (await cluster.RunAsync("health")).Output;
        string diagnosis = (await cluster.RunAsync("diagnose")).Output;
        gate.Set();

        Assert.Contains("still blocks", refusal, StringComparison.Ordinal);
        Assert.Contains("2 run(s) of the handler of Run in 'wallet'", health, StringComparison.Ordinal);
        Assert.Contains("'wallet/anna'", health, StringComparison.Ordinal);
        Assert.Contains("Mend the code or the data", diagnosis, StringComparison.Ordinal);
        await HostCluster.UntilAsync(
            async () => !(await cluster.RunAsync("health")).Output.Contains("given up", StringComparison.Ordinal));
    }
}
