using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>An outcome that takes a unique value commits in a transaction, which may stay undecided for long.</summary>
public sealed class UndecidedOutcomeTests
{
    private static readonly SpaceKey Key = SpaceKey.OfText("a/1");

    private readonly TestShard _shard = new(EntityVersions.Release04);

    [Fact]
    public void A_call_commits_although_it_has_become_older_than_the_receipts()
    {
        _shard.Commit("a/other", new Outcome());
        TransactionPartId part = Prepare(new Outcome { Origin = new Origin { Caller = 1, Sequence = 1, SentAt = _shard.Now } });
        for (int minute = 0; minute < 12; minute++)
        {
            _shard.Wait(60_000);
            _shard.Commit("a/other", new Outcome());
        }

        Commit(part);

        Assert.Equal(1UL, _shard.Machine.Tables.RowOf(Key.Bytes).Version);
    }

    [Fact]
    public void A_firing_commits_although_it_was_given_up_and_leaves_the_next_one_alone()
    {
        _shard.Commit("a/1", TestShard.Setting(TestShard.Timer("tick", _shard.Now + 1, periodMs: 1000)));
        _shard.Wait(1);
        Attempt firing = Assert.Single(_shard.Plan());
        TransactionPartId part = Prepare(new Outcome { Origin = _shard.OriginOf(firing) });
        _shard.End(firing, AttemptResult.Dead("no answer"));
        _shard.Plan();

        Commit(part);

        Assert.Equal(2UL, _shard.Machine.Tables.RowOf(Key.Bytes).Version);
        _shard.Wait(1000);
        Assert.Single(_shard.Plan());
    }

    private TransactionPartId Prepare(Outcome outcome)
    {
        var part = new TransactionPartId(new TransactionId(new LogTime(_shard.Now), 1), new PartNumber(1));
        PartAnchor[] parts = [new("", new GroupId(2), SpaceKey.OfText("$unique/a/1")), new("", new GroupId(1), Key)];
        byte[] commit = _shard.RequestOf("a/1", outcome).ToByteArray();
        _shard.Apply(CommandKind.Prepare, TransactionCodec.Encode(new PartOrder(part, Key, [], [commit], [.. parts])));
        Assert.True(_shard.State.Transactions!.HasLocks);
        return part;
    }

    private void Commit(TransactionPartId part) =>
        _shard.Apply(
            CommandKind.Finish, TransactionCodec.Encode(new FinishOrder(part, Key, IsCommitted: true, new LogTime(_shard.Now), default, "")));
}
