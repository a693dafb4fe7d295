using System.Text;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace ActorPhysics.Akka.Tests;

/// <summary>A space of several shards, founded by the config group; its keys are reached through a node's own actor and through Cluster Sharding.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SpaceSpecs
{
    internal const string Settings = """
        actorphysics {
          config { group = 2, report-interval = 200 ms }
          groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] } ]
          spaces = [ { name = orders, machine = kv, shards = 4 } ]
        }
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Fact]
    [Trait("Seed", "5.1")]
    public async Task A_spaces_keys_lie_in_several_groups_and_each_is_written_and_read()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        IActorRef writer = await ActorPhysics.Get(cluster[1]).SpaceAsync("orders");
        IActorRef reader = await ActorPhysics.Get(cluster[3]).SpaceAsync("orders");

        Assert.True(await WriteAndReadAsync(writer, reader) > 1);
    }

    [Fact]
    [Trait("Seed", "5.1")]
    public async Task Cluster_sharding_routes_operations_and_transactions_by_the_shard_map()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        IActorRef[] regions = await Task.WhenAll(cluster.Running.Select(node => ActorPhysics.Get(cluster[node]).ShardRegionAsync("orders", Patience)));

        TransactionOutcome outcome = await ActorPhysics.Get(cluster[2]).TransactionsThrough("orders", regions[1]).ExecuteAsync(
            [.. Enumerable.Range(0, 20).Select(key => TransactionStep.Do("orders", Encoding.UTF8.GetBytes($"{key}"), KvCommands.Add($"{key}", 1)))], Patience * 3);
        CurrentShardRegionState[] states = await Task.WhenAll(regions.Select(region => region.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, Patience)));

        Assert.True(outcome.IsCommitted, $"{outcome.Reason} {outcome.Detail}");
        Assert.Equal(
            outcome.Handle.Parts.Select(part => $"{part.Group.Value}").ToHashSet(),
            states.SelectMany(state => state.Shards).SelectMany(shard => shard.EntityIds).ToHashSet());
        Assert.True(await WriteAndReadAsync(regions[0], regions[2]) > 1);
    }

    [Fact]
    public async Task An_application_places_the_actors_of_spaces_and_groups_where_it_likes()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        PhysicsNode physics = ActorPhysics.Get(cluster[1]);
        IActorRef orders = cluster[1].ActorOf(physics.SpaceProps("orders"), "orders");
        IActorRef counter = cluster[1].ActorOf(await physics.GroupPropsAsync(PhysicsCluster.Group), "counter");

        Assert.True(await WriteAndReadAsync(orders, orders) > 1);
        Assert.Equal(new Total(5, 1), (await new MachineRef<Add, Total, AskTotal, Total>(counter).ApplyAsync(new Add(5))).Result);
    }

    [Fact]
    [Trait("Seed", "5.5")]
    public async Task A_system_that_takes_no_replicas_uses_a_space_in_its_machines_types()
    {
        const string Sums = "actorphysics.spaces = [ { name = sums, machine = counter } ]";
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(4, $"{Settings}\n{Sums}", clients: 1);
        PhysicsNode client = ActorPhysics.Get(cluster[4]);
        var sums = await client.MachineSpaceAsync<Add, Total, AskTotal, Total>("sums", _ => SpaceKey.OfText("any"), _ => SpaceKey.OfText("any"));

        (Total total, OperationReply reply) = await sums.ApplyAsync(new Add(5), Patience);

        Assert.Equal(new Total(5, 1), total);
        Assert.Equal(total, (await sums.QueryAsync(new AskTotal(), patience: Patience)).Result);
        Assert.Empty(await client.ReplicasAsync());
        var leader = new NodeId((ulong)await cluster.LeaderAsync(reply.Coordinate.Group));
        ReplicaPicture replica = Assert.Single(await client.ReplicasAsync(leader), replica => replica.Group == reply.Coordinate.Group);
        Assert.NotNull(ProofCodec.ProveCommit(reply.Proof.Span, replica.Configuration!));
    }

    /// <returns>In how many groups the keys lie.</returns>
    private static async Task<int> WriteAndReadAsync(IActorRef writer, IActorRef reader)
    {
        string[] keys = [.. Enumerable.Range(0, 20).Select(number => $"order-{number}")];
        OperationReply[] written = await Task.WhenAll(keys.Select(key => AskAsync(writer, key, new StrongWrite(KvCommands.Put(key, Encoding.UTF8.GetBytes(key)), Patience))));
        Assert.All(written, reply => Assert.True(reply.IsDone, $"{reply.Outcome} {reply.Detail}"));
        foreach (string key in keys)
        {
            OperationReply read = await AskAsync(reader, key, new GroupRead(KvQueries.Get(key), Patience));
            Assert.Equal(ResponseOutcome.Ok, read.Outcome);
            Assert.Equal(key, Encoding.UTF8.GetString(KvResult.Read(read.Result.Span)!.Value!.Value.Span));
        }

        return written.Select(reply => reply.Coordinate.Group).Distinct().Count();
    }

    private static Task<OperationReply> AskAsync(IActorRef space, string key, GroupOperation operation) =>
        space.Ask<OperationReply>(new SpaceOperation("orders", SpaceKey.OfText(key), operation), Patience * 2);
}
