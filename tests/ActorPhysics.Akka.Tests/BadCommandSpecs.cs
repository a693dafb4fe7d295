using ActorPhysics.Akka.Messages;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Tests;

public sealed class BadCommandSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task An_undecodable_command_is_refused_with_the_reason_and_never_logged()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(1);
        var counter = await PhysicsCluster.CounterAsync(cluster[1]);
        (_, OperationReply first) = await counter.ApplyAsync(new Add(1), Patience);

        OperationReply refusal = await counter.Actor.Ask<OperationReply>(new StrongWrite("null"u8.ToArray(), Patience), Patience);

        Assert.Equal((ResponseOutcome.Refused, false), (refusal.Outcome, refusal.MayHaveTakenEffect));
        Assert.Contains(nameof(Add), refusal.Detail, StringComparison.Ordinal);
        Assert.Equal(first.Coordinate.Index.Next, (await counter.ApplyAsync(new Add(1), Patience)).Reply.Coordinate.Index);
    }
}
