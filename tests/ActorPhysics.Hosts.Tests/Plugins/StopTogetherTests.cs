using ActorPhysics.Akka;
using ActorPhysics.Testing;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Plugins;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StopTogetherTests
{
    [Fact]
    public async Task A_member_waits_for_the_last_events_of_one_that_is_stopping_but_not_for_one_that_goes_on()
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka)
        {
            Overrides = _ => $$"""
                {{ActorPhysicsPersistence.JournalId}} { stop-timeout = 1 h, request-timeout = 60 s, start-timeout = 60 s }
                akka.coordinated-shutdown.phases.service-stop.timeout = 1 h
                akka.cluster { gossip-interval = 100 ms, leader-actions-interval = 100 ms }
                """,
        }.StartAsync();
        ActorSystem[] systems = [.. Enumerable.Range(1, 3).Select(cluster.SystemOf)];
        await Task.WhenAll(systems.Select(system => ActorPhysicsPersistence.Get(system).ReadyAsync()));
        await Task.WhenAll(systems.Select(system => UntilMembersAsync(system, 3)));
        Entity entity = await Entity.StartAsync(systems[2], "id");
        await cluster.StopAsync(1).WaitAsync(CommandLine.Patience);
        await UntilMembersAsync(systems[1], 2);

        var written = new TaskCompletionSource<Done>();
        CoordinatedShutdown.Get(systems[2]).AddTask(CoordinatedShutdown.PhaseServiceStop, "slow", () => written.Task);
        Cluster leaving = Cluster.Get(systems[1]);
        Task last = cluster.StopAsync(3), second = cluster.StopAsync(2);
        try
        {
            await UntilMembersAsync(systems[2], 1);
            await HostCluster.UntilAsync(() => Task.FromResult(leaving.IsTerminated));
            for (int count = 0; count < 20; count++)
            {
                await entity.PersistAsync("final");
            }

            Assert.False(second.IsCompleted);
        }
        finally
        {
            written.SetResult(Done.Instance);
        }

        await Task.WhenAll(second, last).WaitAsync(CommandLine.Patience);
    }

    private static Task UntilMembersAsync(ActorSystem system, int count) => HostCluster.UntilAsync(() =>
        Task.FromResult(Cluster.Get(system).State.Members is var members && members.Count == count && members.All(member => member.Status == MemberStatus.Up)));
}
