using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.TestKit.Xunit2;

namespace ActorPhysics.Akka.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BadCommandSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task An_undecodable_command_is_refused_with_the_reason_and_never_logged()
    {
        // An entry with digests could otherwise come between the two commands.
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1, "actorphysics.result-check.mode = off");
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        (_, OperationReply first) = await counter.ApplyAsync(new Add(1), Patience);

        OperationReply refusal = await counter.Actor.Ask<OperationReply>(new StrongWrite("null"u8.ToArray(), Patience), Patience);

        Assert.Equal((ResponseOutcome.Refused, false), (refusal.Outcome, refusal.MayHaveTakenEffect));
        Assert.Contains(nameof(Add), refusal.Detail, StringComparison.Ordinal);
        Assert.Equal(first.Coordinate.Index.Next, (await counter.ApplyAsync(new Add(1), Patience)).Reply.Coordinate.Index);
    }

    [Fact]
    public async Task A_group_that_halted_everywhere_goes_on_after_a_quarantine_and_keeps_it_under_fixed_code()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3);
        cluster.IsPoison = static (_, amount) => amount == 13;
        using var kit = new TestKit(cluster[1]);
        cluster[1].EventStream.Subscribe(kit.TestActor, typeof(ReplicaEnded));
        PhysicsNode physics = ActorPhysics.Get(cluster[1]);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        Task[] writes = [counter.ApplyAsync(new Add(1), Patience), counter.ApplyAsync(new Add(13), Patience), counter.ApplyAsync(new Add(2), Patience)];
        ReplicaEnded halt = await kit.ExpectMsgAsync<ReplicaEnded>(Patience);
        LogIndex entry = (await physics.ReplicaAsync(PhysicsCluster.Group)).Applied.Index.Next;
        Assert.Contains($"QuarantineAsync(new GroupId(1), new LogIndex({entry.Value}))", halt.Reason, StringComparison.Ordinal);

        await physics.QuarantineAsync(PhysicsCluster.Group, entry, timeout: Patience);

        Assert.Contains("quarantined", (await Assert.ThrowsAsync<OperationException>(() => writes[1])).Message, StringComparison.Ordinal);
        await Task.WhenAll(writes[0], writes[2]);
        await cluster.KillAsync(2);
        cluster.IsPoison = static (_, _) => false;
        await cluster.StartNodeAsync(2);
        Assert.Equal(new Total(7, 3), (await counter.ApplyAsync(new Add(4), Patience)).Result);
        await kit.AwaitAssertAsync(
            async () =>
            {
                ReplicaPicture[] pictures = await Task.WhenAll(cluster.Running.Select(node => ActorPhysics.Get(cluster[node]).ReplicaAsync(PhysicsCluster.Group)));
                Assert.All(pictures, picture => Assert.Equal((pictures[0].Digest, null), (picture.Digest, picture.EndedBecause)));
            },
            Patience);
    }
}
