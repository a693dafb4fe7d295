using ActorPhysics.Client;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

public sealed class SeveralLoopsTests
{
    private static readonly ulong[] Groups = [1, 2, 3, 4];

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_number_of_loops_may_differ_between_nodes_and_restarts()
    {
        await using var cluster = new TestCluster(nodes: 3, $"snapshots.every-entries = 8, groups = [{string.Join(',', Groups.Select(id => $"{{ id = {id}, name = g{id} }}"))}]");
        await Task.WhenAll(Enumerable.Range(1, 3).Select(node => cluster.StartEditedAsync(node, $"node.loops = {node}")));
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await WriteAsync(client, "a");
        await ReadOwnWritesAsync(client.WithSession(new CausalSession(CausalToken.Empty)));

        await cluster.StopAsync(2);
        await WriteAsync(client, "b");
        await cluster.StartEditedAsync(2, "node.loops = 4");
        await cluster.KillAsync(3);
        await cluster.StartEditedAsync(3, "node.loops = 1");

        Assert.Equal(4, await cluster[2].OnLoopAsync(() => cluster[2].Core.Replicas.All.Select(group => group.GroupLoop).Distinct().Count()).Within());
        foreach (ulong group in Groups)
        {
            Assert.Equal(("19", "19"), ((await client.GetAsync("a", group: group)).Result, (await client.GetAsync("b", group: group)).Result));
            IReadOnlyList<byte[]> states = await cluster.SettledStatesAsync(group);
            Assert.All(states, state => Assert.Equal(states[0], state));
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Refusals_and_halts_reach_the_node_from_a_group_loop()
    {
        const string Settings = "node.loops = 2, groups = [ { id = 1, name = a, machine = fragile }, { id = 2, name = b } ]";
        await using TestCluster cluster = await new TestCluster(nodes: 1, Settings, _ => FragileCounter.Register(isFragile: true)).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();

        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(
            () => client.ReadAsync(TestCluster.FirstGroup, default, new ReadLevel((ConsistencyLevel)99)).AsTask());
        _ = client.WriteAsync(TestCluster.FirstGroup, "-1"u8.ToArray()).AsTask();
        await TestCluster.UntilAsync(async () => (await cluster.ReplicaAsync(1)).StoppedBecause.Contains("a negative step", StringComparison.Ordinal));
        await client.PutAsync("k", "v", group: 2);

        Assert.Equal(ResponseOutcome.BadRequest, refusal.Outcome);
        Assert.Equal("v", (await client.GetAsync("k", group: 2)).Result);
    }

    [Fact]
    public void Every_event_of_a_replica_is_carried_to_the_node() => Assert.All(
        typeof(ReplicaObserver).GetInterfaces().SelectMany(port => typeof(QueuedObserver).GetInterfaceMap(port).TargetMethods),
        method => Assert.Equal(typeof(QueuedObserver), method.DeclaringType));

    private static Task ReadOwnWritesAsync(ActorPhysicsClient session) => Task.WhenAll(Groups.Select(async group =>
    {
        foreach (ReadLevel level in (ReadLevel[])[ReadLevel.Causal, ReadLevel.Quorum])
        {
            Assert.NotNull((await session.PutAsync("own", $"{level}", group)).Token);
            Assert.Equal($"{level}", (await session.GetAsync("own", level, group)).Result);
        }
    }));

    private static Task WriteAsync(ActorPhysicsClient client, string key) => Task.WhenAll(Groups.Select(async group =>
    {
        for (int i = 0; i < 20; i++)
        {
            await client.PutAsync(key, $"{i}", group);
        }
    }));
}
