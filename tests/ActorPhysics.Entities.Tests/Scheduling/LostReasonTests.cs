using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>
/// A leader gives a message up, and is deposed before it has stored the dead letter. The next one learns of that from the receiver.
/// </summary>
public sealed class LostReasonTests
{
    private const string Wallet = "wallet/a";

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);

    [Theory]
    [InlineData(Wallet, false, "wallet/a Note: Anna is unknown.")]
    [InlineData(Wallet, true, "wallet/a Note: It was given up.")]
    [InlineData("shop/a", false, "shop/a Note: It was given up.")]
    public void The_reason_is_kept_where_an_erasure_would_reach_it(string receiver, bool isErased, string expected)
    {
        _shard.Commit(Wallet, Sending(Message(receiver)));
        Attempt attempt = Assert.Single(_shard.Plan());
        _shard.Commit(Wallet, new Outcome { Deleted = isErased, Erases = isErased });

        _shard.Apply(attempt.ToClose($"{receiver} Note: Anna is unknown."));

        Assert.Equal(expected, ReasonOfNextAttempt(attempt));
    }

    [Fact]
    public void A_letter_without_its_reason_names_the_failure_before()
    {
        _shard.Commit(Wallet, Sending(Message("shop/a")));
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Failed("The price is missing."));
        _shard.Plan();
        _shard.Wait(60_000);
        Attempt last = Assert.Single(_shard.Plan());

        _shard.Apply(last.ToClose("The price is missing."));

        Assert.Equal("shop/a Note: It was given up. It had failed so: The price is missing.", ReasonOfNextAttempt(last));
    }

    private string ReasonOfNextAttempt(Attempt attempt)
    {
        Receipt closed = ReceiptTable.Find(_shard.Machine.Tables, attempt.Item.Call.Key.Span, attempt.ToOrigin().Receipt.Span)!;
        return EntityDeliverer.ResultOf(attempt, closed.Reply).Settlement.Reason;
    }
}
