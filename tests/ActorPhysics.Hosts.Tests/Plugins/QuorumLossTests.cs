using ActorPhysics.Akka.Plugins;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Hosts.Tests.Plugins;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class QuorumLossTests
{
    [Theory]
    [BothHosts]
    public async Task Without_a_quorum_the_plugins_say_so_and_go_on_when_it_is_back(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 2).StartAsync();
        using ActorSystem system = PluginSystem.Create(PluginSystem.Ours(cluster, "request-timeout = 1 s"));
        (Entity writer, Entity saver) = (await WriteAsync(system, "writer", "before"), await WriteAsync(system, "saver", "before"));

        await cluster.KillAsync(2);
        Task<SaveSnapshotFailure> save = saver.CallAsync<SaveSnapshotFailure>(self => self.SaveSnapshot("state"));

        // More failures than Akka's default circuit breaker takes.
        Task[] calls = [writer.PersistAsync("uncertain"), .. Enumerable.Range(0, 12).Select(number => Entity.StartAsync(system, $"other-{number}"))];
        await Assert.AllAsync(calls, call => Assert.ThrowsAsync<QuorumUnavailableException>(() => call));
        Assert.Contains("No quorum", (await save).Cause.Message, StringComparison.Ordinal);

        // Of two voters none can be elected without the leader, so it serves the check's read alone until it steps down.
        await HostCluster.UntilAsync(async () => (await HealthAsync(system)).Status == PersistenceHealthStatus.Unhealthy);

        await cluster.StartAsync(2);
        List<object> settled = (await WriteAsync(system, "writer", "after")).Recovered.Events;
        Assert.Contains("before", settled);
        Assert.Equal([.. settled, "after"], (await WriteAsync(system, "writer", "last")).Recovered.Events.Take(settled.Count + 1));
        await HostCluster.UntilAsync(async () => (await HealthAsync(system)).Status == PersistenceHealthStatus.Healthy);
    }

    private static Task<PersistenceHealthCheckResult> HealthAsync(ActorSystem system) => Persistence.Instance.Apply(system).CheckJournalHealthAsync(null);

    // An election or a busy machine can outlast the short timeout. Like a supervisor, this starts the actor again.
    private static async Task<Entity> WriteAsync(ActorSystem system, string id, string text)
    {
        Entity? entity = null;
        await HostCluster.UntilAsync(async () =>
        {
            try
            {
                entity = await Entity.StartAsync(system, id);
                await entity.PersistAsync(text);
                return true;
            }
            catch (Exception failure) when (failure is QuorumUnavailableException or WriterSupersededException)
            {
                return false;
            }
        });
        return entity!;
    }
}
