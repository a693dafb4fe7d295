using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A faulty wallet makes a payer give its credit up. The build is mended, and the payer is put back.</summary>
public sealed class GivenUpRepeatTests
{
    private const string Payer = "payer/a";
    private const string Wallet = "wallet/b";

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);

    public GivenUpRepeatTests()
    {
        _shard.Commit(Wallet, new Outcome());
        _shard.Commit(Payer, Setting(Timer("pay", Start + 1000)));
    }

    [Theory]
    [InlineData("dead")]
    [InlineData("dropped")]
    [InlineData("requeued")]
    [InlineData("delivered")]
    public void A_wallet_that_is_put_back_gets_the_repeat_once(string fate)
    {
        Action putBack = BackUp(Payer, Wallet);
        GiveUp(Fire());
        if (fate != "dead")
        {
            _shard.ChangeDead(fate == "dropped" ? DeadLetterAction.Drop : DeadLetterAction.Requeue);
        }

        Assert.True(fate != "delivered" || CountHandled() == 1);

        putBack();

        Assert.Equal(1, CountHandled());
        Assert.Empty(_shard.Machine.ReadDead());
    }

    [Fact]
    public void A_requeue_that_is_overtaken_by_the_repeat_is_ignored()
    {
        Action putBack = BackUp(Payer, Wallet);
        Attempt first = Fire();
        GiveUp(first);
        putBack();
        Assert.Equal(1, CountHandled());

        var requeued = new Origin { Receipt = EffectIds.ReceiptOf(new OwedItem(first.Item) { ClosedReceipts = 1 }) };

        Assert.Equal(Verdict.Conflict, _shard.Commit(Wallet, new Outcome { Origin = requeued }));
    }

    [Fact]
    public void A_wallet_that_is_not_put_back_still_refuses_it()
    {
        Action putBack = BackUp(Payer);
        GiveUp(Fire());

        putBack();

        Assert.Equal(0, CountHandled());
    }

    [Theory]
    [InlineData(true, true, 1)]
    [InlineData(true, false, 0)]
    [InlineData(false, true, 1)]
    public void A_letter_of_the_backup_is_a_letter_again(bool isRequeued, bool putsBackWallet, int credits)
    {
        GiveUp(Fire());
        _shard.Wait(1000);
        Action putBack = putsBackWallet ? BackUp(Payer, Wallet) : BackUp(Payer);
        _shard.Wait(1000);
        if (isRequeued)
        {
            _shard.ChangeDead(DeadLetterAction.Requeue);
            Assert.Equal(1, CountHandled());
        }

        putBack();

        // Only a letter that has been there all along knows its place in its order.
        string reason = Assert.Single(_shard.Machine.ReadDead()).Reason;
        Assert.Matches(isRequeued ? "^It throws. It is from before an upgrade or an import" : "^It throws.$", reason);
        Assert.Equal(isRequeued ? 0 : 1, _shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        Assert.Equal(isRequeued ? 1 : 0, _shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        Assert.Equal(credits, CountHandled());
    }

    /// <summary>Returns what puts them back.</summary>
    private Action BackUp(params string[] entities)
    {
        List<BackupEntity> lines = [];
        Array.ForEach(entities, entity => BackupStates.Read(LaterErasureTests.BackupOf(_shard), ByteString.CopyFromUtf8(entity), lines.Add));
        ulong asOf = _shard.Now;
        return () =>
        {
            _shard.Wait(1000);
            foreach (BackupEntity line in lines)
            {
                var contents = new PutBack(line.Contents) { ReplacesTimers = true };
                _shard.Commit(line.Row.Key.ToStringUtf8(), new Outcome { PutBack = contents, StateClock = line.Clock, ImportedAsOf = asOf });
            }

            _shard.Wait(1000);
        };
    }

    private Attempt Fire()
    {
        _shard.Wait(1000);
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(Message(Wallet, "Credit")));
        return Assert.Single(_shard.Plan());
    }

    private void GiveUp(Attempt credit)
    {
        Assert.Equal(Verdict.Done, _shard.Apply(credit.ToClose("")));
        _shard.End(credit, AttemptResult.Dead("It throws."));
        Assert.Empty(_shard.Plan());
    }

    /// <summary>Runs all that is due, and returns how many credits have taken effect.</summary>
    private int CountHandled()
    {
        int credits = 0;
        while (_shard.Plan() is [_, ..] attempts)
        {
            foreach (Attempt attempt in attempts)
            {
                bool isTimer = attempt.Item.Queue == OwedQueues.Timers;
                Verdict verdict = _shard.Handle(attempt, isTimer ? Sending(Message(Wallet, "Credit")) : null);
                credits += !isTimer && verdict == Verdict.Done ? 1 : 0;
            }
        }

        return credits;
    }
}
