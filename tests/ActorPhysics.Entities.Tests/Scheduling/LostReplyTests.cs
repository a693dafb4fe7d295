using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Services;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class LostReplyTests
{
    [Theory]
    [InlineData(EntityVersions.Release06, 300_000, 1)]
    [InlineData(EntityVersions.Release06, 100_000, 1)]
    [InlineData(EntityVersions.Release05, 300_000, 0)]
    public void A_reply_beyond_its_own_limit_or_a_commands_is_listed_and_cannot_be_requeued(int version, int length, int listed)
    {
        var shard = new TestShard(version);
        shard.Commit("chat/a", TestShard.Sending(TestShard.Call("model")));
        Attempt call = Assert.Single(shard.Plan());
        DeliveryResult result = ServiceAnswers.Done(new string('a', length));

        shard.End(call, new AttemptResult(LostReplies.SettlementOf(call.Item, result, reason: ""), result.Outcome));

        // Of a run that outlasts its attempt, the carrier keeps only a success. It would pay for any other again.
        Assert.Equal(DeliveryOutcome.Delivered, result.Outcome);
        Assert.Matches($@"has {length / 100}\d\d bytes", Assert.Single(shard.Plan()).Item.Call.Message.Answer.Failure);
        Assert.Equal(0, shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        Assert.Equal(listed, shard.ChangeDead(DeadLetterAction.Drop).Changed);
    }
}
