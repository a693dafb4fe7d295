using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

/// <summary>
/// Two actor systems that believe to be one node, on one journal database. The group has one member, so nobody else could tell the two apart: what keeps the older
/// one from answering is the journal alone.
/// </summary>
[Trait("Pitfall", "67")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FencingSpecs
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(ConsistencyLevel.StrongRead)]
    [InlineData(ConsistencyLevel.LeaseRead)]
    public async Task An_older_system_answers_no_read_once_a_later_one_has_begun(ConsistencyLevel level)
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        var older = await PhysicsCluster.CounterAsync(cluster[1]);
        await older.ApplyAsync(new Add(1));
        Assert.Equal(1, (await older.QueryAsync(new AskTotal(), level)).Result.Sum);

        var later = await PhysicsCluster.CounterAsync(await cluster.StartTwinAsync(1));
        await later.ApplyAsync(new Add(10));

        OperationException refusal = await Assert.ThrowsAsync<OperationException>(() => older.QueryAsync(new AskTotal(), level, Soon));
        Assert.False(refusal.MayHaveTakenEffect);
        Assert.Equal(11, (await later.QueryAsync(new AskTotal(), level)).Result.Sum);
    }

    [Fact]
    public async Task An_older_system_appends_nothing_once_a_later_one_has_begun()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        var older = await PhysicsCluster.CounterAsync(cluster[1]);
        await older.ApplyAsync(new Add(1));
        ActorSystem twin = await cluster.StartTwinAsync(1);
        var later = await PhysicsCluster.CounterAsync(twin);
        await later.ApplyAsync(new Add(10));

        await Assert.ThrowsAsync<OperationException>(() => older.ApplyAsync(new Add(100), Soon));

        Assert.Equal(new Total(11, 2), (await later.QueryAsync(new AskTotal())).Result);
    }

    [Theory]
    [InlineData("off")]
    [InlineData("on")]
    public async Task An_older_system_appends_nothing_after_the_later_one_has_trimmed_its_history(string deletesTrimmed)
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(
            1, $"actorphysics.snapshots.every-entries = 4\nactorphysics.persistence.delete-trimmed = {deletesTrimmed}");
        var older = await PhysicsCluster.CounterAsync(cluster[1]);
        await older.ApplyAsync(new Add(1));
        ActorSystem twin = await cluster.StartTwinAsync(1);
        var later = await PhysicsCluster.CounterAsync(twin);
        const int Many = 100;
        for (int i = 0; i < Many; i++)
        {
            await later.ApplyAsync(new Add(1));
        }

        await Assert.ThrowsAsync<OperationException>(() => older.ApplyAsync(new Add(100), Soon));

        Assert.Equal(new Total(1 + Many, 1 + Many), (await later.QueryAsync(new AskTotal())).Result);

        // Nor does whatever it has left in the journal matter to who reads it next.
        var next = await PhysicsCluster.CounterAsync(await cluster.StartTwinAsync(1));
        Assert.Equal(new Total(2 + Many, 2 + Many), (await next.ApplyAsync(new Add(1))).Result);
    }

    [Fact]
    public async Task An_older_system_learns_that_it_is_fenced_and_does_not_come_back_by_itself()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        using var kit = new TestKit(cluster[1]);
        cluster[1].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));
        var older = await PhysicsCluster.CounterAsync(cluster[1]);
        await older.ApplyAsync(new Add(1));
        ActorSystem twin = await cluster.StartTwinAsync(1);
        await (await PhysicsCluster.CounterAsync(twin)).ApplyAsync(new Add(10));

        await Assert.ThrowsAsync<OperationException>(() => older.ApplyAsync(new Add(100), Soon));

        ReplicaEnded ended = await kit.FishForMessageAsync<ReplicaEnded>(message => !message.MayReturn, TimeSpan.FromSeconds(10));
        Assert.StartsWith("fenced: incarnation 2", ended.Reason, StringComparison.Ordinal);
        Assert.Equal(2UL, (await ActorPhysics.Get(twin).ReplicaAsync(PhysicsCluster.Group)).Incarnation);
    }

    [Fact]
    public async Task Systems_that_take_a_node_from_each_other_lose_and_repeat_nothing()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        long acknowledged = 0;
        long open = 0;
        ActorSystem present = cluster[1];

        // On a busy machine the twin may win several rounds before any write is acknowledged.
        for (int round = 0; round < 4 || (acknowledged == 0 && round < 20); round++)
        {
            var counter = await PhysicsCluster.CounterAsync(present);
            Task<ActorSystem> next = cluster.StartTwinAsync(1);
            while (!next.IsCompleted)
            {
                try
                {
                    await counter.ApplyAsync(new Add(1), Soon);
                    acknowledged++;
                }
                catch (OperationException unanswered)
                {
                    open += unanswered.MayHaveTakenEffect ? 1 : 0;
                }
            }

            present = await next;
        }

        Total total = (await (await PhysicsCluster.CounterAsync(present)).QueryAsync(new AskTotal())).Result;
        Assert.InRange(total.Sum, acknowledged, acknowledged + open);
        Assert.True(acknowledged > 0);
    }
}
