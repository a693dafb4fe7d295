using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A backup of release 0.5.0 meets a credit on its way, which ends before the upgrade. Both sides are put back after it.</summary>
public sealed class LegacyWorkUnderWayTests
{
    private const string Payer = "payer/a";
    private const string Wallet = "wallet/b";

    private readonly TestShard _shard = new(EntityVersions.Release05);
    private ulong _lagOfBackupMs;

    public enum Carrier
    {
        Message,
        Question,
        AskAll,
    }

    public static TheoryData<Carrier> Carriers => new(Enum.GetValues<Carrier>());

    [Theory]
    [MemberData(nameof(Carriers))]
    public void The_credit_of_an_overdue_timer_comes_again(Carrier carrier)
    {
        LetTimerFallDue();
        Action putBack = BackUp();
        Assert.Equal(1, CountCredits(carrier));

        Upgrade();
        putBack();

        Assert.Equal(1, CountCredits(carrier));
    }

    [Theory]
    [MemberData(nameof(Carriers))]
    public void One_that_the_wallet_had_yet_to_handle_comes_again_after_each_put_back(Carrier carrier)
    {
        Attempt credit = Fire(carrier);
        Action putBack = BackUp();
        Assert.Equal(Verdict.Done, Deliver(credit));
        Assert.Equal(0, CountCredits(carrier));

        Upgrade();
        putBack();
        Assert.Equal(1, CountCredits(carrier));
        putBack();

        Assert.Equal(1, CountCredits(carrier));
    }

    [Theory]
    [InlineData(Carrier.Message, 0)]
    [InlineData(Carrier.Message, 2000)]
    [InlineData(Carrier.Question, 0)]
    [InlineData(Carrier.AskAll, 2000)]
    public void One_that_the_wallet_had_handled_without_the_payer_knowing_is_ignored(Carrier carrier, ulong lagOfBackupMs)
    {
        _lagOfBackupMs = lagOfBackupMs;
        Attempt credit = Fire(carrier);
        Assert.Equal(Verdict.Done, _shard.Commit(Wallet, new Outcome { Origin = credit.ToOrigin() }));
        Action putBack = BackUp();
        Assert.Equal(Verdict.Conflict, Deliver(credit));
        Assert.Equal(0, CountCredits(carrier));

        Upgrade();
        putBack();

        Assert.Equal(0, CountCredits(carrier));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void An_export_finds_the_receipt_in_another_shard(bool isHandled, bool isSenderUpgraded)
    {
        var other = new TestShard(EntityVersions.Release05, group: 2);
        Attempt credit = Fire(Carrier.Message);
        other.Commit(Wallet, new Outcome { Origin = isHandled ? credit.ToOrigin() : null });
        if (isSenderUpgraded)
        {
            Upgrade();
        }

        AwaitedWork sent = Assert.Single(Export(_shard, other).SelectMany(line => line.Contents.Sent));

        Assert.Equal(isHandled ? null : _shard.Now + 1, sent.FirstRun?.From);
    }

    private static Outcome Paying(Carrier carrier)
    {
        Send credit = Message(Wallet, "Credit");
        credit.WantsAnswer = carrier != Carrier.Message;
        return Sending(carrier == Carrier.AskAll ? new Send(Message(Payer, "Answers")) { Questions = { credit } } : credit);
    }

    private List<BackupEntity> Export(params TestShard[] shards)
    {
        BackupSections backup = LaterErasureTests.BackupOf(shards);
        List<BackupEntity> lines = [];
        BackupManifest manifest = backup.Manifest with { TakenAt = new LogTime(_shard.Now - _lagOfBackupMs) };
        BackupStates.Read(backup with { Manifest = manifest }, ByteString.Empty, lines.Add);
        return lines;
    }

    /// <summary>Returns what puts both back.</summary>
    private Action BackUp()
    {
        List<BackupEntity> lines = Export(_shard);
        ulong asOf = _shard.Now - _lagOfBackupMs;
        _shard.Wait(1000);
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

    private void LetTimerFallDue()
    {
        _shard.Commit(Wallet, new Outcome());
        _shard.Commit(Payer, Setting(Timer("pay", Start + 1000)));
        _shard.Wait(5000);
    }

    private Attempt Fire(Carrier carrier)
    {
        LetTimerFallDue();
        _shard.Handle(Assert.Single(_shard.Plan()), Paying(carrier));
        _shard.Wait(1000);
        return Assert.Single(_shard.Plan());
    }

    private void Upgrade()
    {
        _shard.Wait(60_000);
        _shard.Raise(EntityMachine.Definition.Version);
    }

    private Verdict Deliver(Attempt credit)
    {
        Verdict verdict = _shard.Commit(Wallet, new Outcome { Origin = credit.ToOrigin() });
        _shard.End(credit, EntityDeliverer.ResultOf(credit, new CallReply { IsRecorded = true }));
        return verdict;
    }

    /// <summary>Runs all that is due, and returns how many credits have taken effect.</summary>
    private int CountCredits(Carrier carrier)
    {
        int credits = 0;
        while (_shard.Plan() is [_, ..] attempts)
        {
            foreach (Attempt attempt in attempts)
            {
                if (attempt.Item.Call.Key.ToStringUtf8() == Wallet)
                {
                    credits += Deliver(attempt) == Verdict.Done ? 1 : 0;
                }
                else
                {
                    _shard.Handle(attempt, attempt.Item.Queue == OwedQueues.Timers ? Paying(carrier) : null);
                }
            }
        }

        return credits;
    }
}
