using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using Akka;
using Akka.Actor;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StoppingNodeTests
{
    /// <summary>An Akka.NET node runs on for seconds after its handover, while it leaves the cluster.</summary>
    [Fact]
    public async Task The_planner_gives_a_stopping_node_no_leader_back()
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka)
        {
            Overrides = _ => "akka.coordinated-shutdown.phases.service-stop.timeout = 1 h",
        }.StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "orders", "--shards", "9");
        GroupId[] shards = [];
        await HostCluster.UntilAsync(async () =>
        {
            // Balanced, so that no move is under way.
            GroupId[][] led = await Task.WhenAll(LedByAsync(1), LedByAsync(2), LedByAsync(3));
            shards = [.. led.SelectMany(groups => groups).Distinct()];
            return shards.Length == 9 && led.All(groups => groups.Length is >= 2 and <= 4);
        });
        ActorPhysicsClient client = await cluster.ConnectAsync();

        TaskCompletionSource<Done> handedOver = new(TaskCreationOptions.RunContinuationsAsynchronously), mayEnd = new();
        CoordinatedShutdown.Get(cluster.SystemOf(1)).AddTask(CoordinatedShutdown.PhaseServiceStop, "linger", () =>
        {
            handedOver.SetResult(Done.Instance);
            return mayEnd.Task;
        });
        Task stop = cluster.StopAsync(1);
        try
        {
            await handedOver.Task.WaitAsync(CommandLine.Patience);
            for (int round = 0; round < 3; round++)
            {
                // The planner has run once it has taken a leader from node 2.
                await Task.WhenAll(shards.Select(shard => HostCluster.UntilLeadsAsync(client, shard, new NodeId(2))));
                await HostCluster.UntilAsync(async () => await LedByAsync(3) is not []);

                // A move that was planned just before the stop may still end in the first round.
                Assert.True(round == 0 || await LedByAsync(1) is [], "The stopping node leads a shard.");
            }
        }
        finally
        {
            mayEnd.SetResult(Done.Instance);
            await stop;
        }

        async Task<GroupId[]> LedByAsync(int node) => [.. (await cluster.StatusAsync(node)).Groups
            .Where(group => group.Group.Value > 2 && group.Replicas.Any(replica => replica.IsLocal && replica.Replica == group.LeaderReplica)).Select(group => group.Group)];
    }
}
