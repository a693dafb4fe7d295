using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>An erased entity refuses a payment, whose sender is erased too.</summary>
public sealed class KeptLetterTests
{
    private const string Sender = "purse/anna";

    private static readonly ByteString Payment = ByteString.CopyFromUtf8("""{"cents":70}""");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_letter_keeps_its_data_and_counts_as_pending_until_it_is_delivered(bool erasesSenderFirst)
    {
        TestShard shard = Refuse(EntityVersions.Release06, erasesSenderFirst).Restart();
        Assert.Equal(1, shard.Machine.Erasures.Pending);
        Assert.Equal(Payment.ToByteArray(), Assert.Single(shard.Machine.ReadDead()).Effect.Payload.ToArray());

        Assert.Equal(1, shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        Attempt again = Assert.Single(shard.Plan());
        Assert.Equal((Payment, 1), (again.Item.Call.Message.Json, shard.Machine.Erasures.Pending));

        shard.Handle(again);
        Assert.Empty(shard.Plan());
        Assert.Equal(0, shard.Machine.Erasures.Pending);
    }

    [Fact]
    public void A_leader_that_finds_only_the_closed_receipt_keeps_the_letter()
    {
        var shard = new TestShard(EntityVersions.Release06);
        shard.Commit(Sender, TestShard.Sending(TestShard.Message("purse/ben")));
        shard.Commit("purse/ben", new Outcome { Deleted = true, Erases = true });
        Attempt attempt = Assert.Single(shard.Plan());

        Assert.Equal(Verdict.Done, shard.Apply(attempt.ToClose("It is erased.")));

        CallReply closed = ReceiptTable.FirstReply(shard.Machine.Tables, "purse/ben"u8, new EntityRow(), attempt.ToOrigin(), out _)!;
        Assert.True(EntityDeliverer.ResultOf(attempt, closed).Settlement.IsRefusedByErased);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_last_attempt_without_a_reply_keeps_the_letter_only_if_its_receiver_is_erased(bool isErased)
    {
        var shard = new TestShard(EntityVersions.Release06);
        shard.Commit(Sender, TestShard.Sending(new Send(TestShard.Message("purse/ben")) { Message = { Json = Payment } }));
        shard.Commit("purse/ben", new Outcome { Deleted = true, Erases = isErased });
        Attempt attempt = Assert.Single(shard.Plan());

        byte[] verdict = shard.Apply(CommandKind.User, attempt.ToClose("No node answered.").ToByteArray());
        shard.End(attempt, EntityDeliverer.ResultOfClose(attempt, AttemptResult.Failed("No node answered."), verdict));
        Assert.Empty(shard.Plan());
        shard.Commit(Sender, new Outcome { Deleted = true, Erases = true });

        Assert.Equal(isErased ? Payment : ByteString.Empty, Assert.Single(OwedListing.ReadAll(shard.Machine.Tables)).Call.Message.Json);
    }

    [Fact]
    public void A_drop_has_the_nodes_scrub_again()
    {
        TestShard shard = Refuse(EntityVersions.Release06, erasesSenderFirst: true);
        shard.Wait(1000);

        shard.ChangeDead(DeadLetterAction.Drop);

        Assert.Equal((0, shard.Now), (shard.Machine.Erasures.Pending, shard.Machine.Tables.Catalog.RemovedAt));
    }

    [Theory]
    [InlineData(EntityVersions.Release05, "purse/ben")]
    [InlineData(EntityVersions.Release06, Sender)]
    public void The_data_goes_in_a_log_of_release_0_5_and_from_a_message_to_oneself(int version, string receiver)
    {
        TestShard shard = Refuse(version, erasesSenderFirst: true, receiver);

        Assert.Empty(Assert.Single(OwedListing.ReadAll(shard.Machine.Tables)).Call.Message.Json);
        Assert.Equal(0, shard.Machine.Erasures.Pending);
    }

    [Fact]
    public void A_declared_message_needs_the_version_of_release_0_6()
    {
        var outcome = TestShard.Sending(new Send(TestShard.Message("purse/ben")) { OutlastsErasure = true });
        var command = new EntityRequest { Commit = new Commit { Outcomes = { outcome } } };
        Assert.Equal(EntityVersions.Release06, EntityRequests.VersionOf(command));
    }

    private static TestShard Refuse(int version, bool erasesSenderFirst, string receiver = "purse/ben")
    {
        var shard = new TestShard(version);
        shard.Commit(Sender, TestShard.Sending(new Send(TestShard.Message(receiver)) { Message = { Json = Payment } }));
        if (erasesSenderFirst)
        {
            shard.Commit(Sender, new Outcome { Deleted = true, Erases = true });
        }

        Attempt attempt = Assert.Single(shard.Plan());
        shard.End(attempt, EntityDeliverer.ResultOf(attempt, new CallReply { Kind = ReplyKind.Refused, Failure = KeptLetters.RefusedByErased }));
        Assert.Empty(shard.Plan());
        if (!erasesSenderFirst)
        {
            shard.Commit(Sender, new Outcome { Deleted = true, Erases = true });
        }

        return shard;
    }
}
