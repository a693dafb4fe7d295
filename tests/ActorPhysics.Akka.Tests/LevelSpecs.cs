using ActorPhysics.Akka.Groups;
using ActorPhysics.Client;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LevelSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Actor_messages_reach_every_level()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(nodes: 1);
        var session = new CausalSession();
        MachineRef<Add, Total, AskTotal, Total> counter = (await PhysicsCluster.CounterAsync(cluster[1])).WithSession(session);

        (Total total, var written) = await counter.ApplyAsync(new Add(5), Patience);
        Assert.Equal(written.Token, session.Token);
        Assert.True(session.Token is { Cluster.IsKnown: true, IsSaturated: false });
        foreach (ConsistencyLevel level in new[] { ConsistencyLevel.Causal, ConsistencyLevel.QuorumRead })
        {
            (Total read, var reply) = await counter.QueryAsync(new AskTotal(), level, Patience);
            Assert.Equal((total, level, false), (read, reply.Level, reply.Proof.IsEmpty));
        }

        WeakWriteStatus status = (await counter.ApplyWeakAsync(new Add(1), Patience)).Result;
        using var deadline = new CancellationTokenSource(Patience);
        while (status.Fate != WeakWriteFate.Applied)
        {
            await Task.Delay(10, deadline.Token);
            status = (await counter.FateAsync(status.Ticket, Patience)).Result;
        }

        (Total bounded, var proven) = await counter.QueryAtAsync(new AskTotal(), ReadLevel.Within(TimeSpan.FromHours(1)), Patience);
        Assert.NotEqual(total, bounded);
        Assert.NotNull(proven.ProofAge);
        OperationException unbounded = await Assert.ThrowsAsync<OperationException>(() => counter.QueryAsync(new AskTotal(), ConsistencyLevel.BoundedStaleness, Patience));
        Assert.Contains("needs a bound", unbounded.Message, StringComparison.Ordinal);
    }
}
