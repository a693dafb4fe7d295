using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A payer's message to a wallet is pending when an import brings a line of the payer.</summary>
public sealed class UnsentMessageTests
{
    private const string Payer = "payer/a";
    private const string Wallet = "wallet/b";
    private const ulong Backup = Start + 1000;

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);

    [Theory]
    [InlineData(true, true, ReplyKind.Unsent)]
    [InlineData(true, false, null)]
    [InlineData(false, true, null)]
    internal void It_is_dropped_only_if_neither_state_knows_of_it(bool isSentAfterBackup, bool importsWallet, ReplyKind? expected)
    {
        _shard.Wait(isSentAfterBackup ? 1001u : 1000u);
        _shard.Commit(Payer, Sending(Message(Wallet, "Credit")));
        _shard.Wait(5000);

        Import(Payer);
        Import(importsWallet ? Wallet : "wallet/other");

        Assert.Equal(expected, ReplyTo(Assert.Single(_shard.Plan()), PausedQueues.None)?.Kind);
    }

    [Fact]
    public void It_goes_out_if_the_put_back_is_taken_back()
    {
        _shard.Wait(2000);
        _shard.Commit(Payer, Sending(Message(Wallet, "Credit")));
        Import(Payer);
        Import(Wallet);

        _shard.Commit(Payer, new Outcome { StateClock = 0 });

        Assert.Null(ReplyTo(Assert.Single(_shard.Plan()), PausedQueues.None));
    }

    [Fact]
    public void A_question_that_the_line_awaits_goes_out_whatever_its_time()
    {
        _shard.Wait(2000);
        _shard.Commit(Payer, Sending(PutBackWallet.Question(Wallet)));

        Import(Payer, _shard.Export(Payer));
        Import(Wallet);

        Assert.Null(ReplyTo(Assert.Single(_shard.Plan()), PausedQueues.None));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_dropped_question_gets_no_answer_unless_it_is_one_of_several(bool isOneOfSeveral)
    {
        _shard.Wait(2000);
        Send question = PutBackWallet.Question(Wallet);
        _shard.Commit(Payer, Sending(isOneOfSeveral ? new Send(Message(Payer, "Answers")) { Questions = { question } } : question));
        Import(Payer);
        Import(Wallet);

        Attempt attempt = Assert.Single(_shard.Plan());
        _shard.End(attempt, EntityDeliverer.ResultOf(attempt, ReplyTo(attempt, PausedQueues.None)!));

        string[] failures = isOneOfSeveral ? ["A put-back of both entities has undone the request."] : [];
        Assert.Equal(failures, _shard.Plan().Select(answer => Assert.Single(answer.Item.Call.Message.Parts).Answer.Failure));
        Assert.Empty(_shard.Machine.ReadDead());
    }

    [Theory]
    [InlineData(true, ReplyKind.NoRoom)]
    [InlineData(false, null)]
    internal void A_message_to_an_imported_entity_waits_during_the_hold(bool importsWallet, ReplyKind? expected)
    {
        _shard.Wait(2000);
        Import(importsWallet ? Wallet : "wallet/other");

        _shard.Commit(Payer, Sending(Message(Wallet, "Credit")));

        Assert.Equal(expected, ReplyTo(Assert.Single(_shard.Plan()), ImportMarks.AllWithHold)?.Kind);
    }

    [Theory]
    [InlineData("asked")]
    [InlineData("answered")]
    [InlineData("gathered")]
    public void Within_a_hold_no_answer_comes_to_a_question_that_the_line_has_not_asked(string stage)
    {
        _shard.Wait(2000);
        Send question = PutBackWallet.Question(Wallet);
        _shard.Commit(Payer, Sending(stage == "gathered" ? new Send(Message(Payer, "Answers")) { Questions = { question } } : question));
        Attempt asking = Assert.Single(_shard.Plan());
        List<Attempt> answers = stage == "asked" ? [] : Answer();

        Import(Payer, new PutBack { ForgetsSince = Backup });

        answers = stage == "asked" ? Answer() : answers;
        Assert.Equal(stage == "asked" ? [] : [Verdict.Conflict], answers.Select(answer => _shard.Handle(answer)));
        Assert.Empty(_shard.Machine.ReadDead());

        List<Attempt> Answer()
        {
            _shard.End(asking, AttemptResult.Done() with { Settlement = Questions.SettlementOf(new CallReply()) });
            return _shard.Plan();
        }
    }

    [Fact]
    public void Within_a_hold_an_own_message_is_a_dead_letter_and_the_answer_of_another_system_comes()
    {
        _shard.Wait(2000);
        _shard.Commit(Payer, Sending(Call("cards"), Message(Payer, "Finish")));
        List<Attempt> attempts = _shard.Plan();
        _shard.End(attempts.Single(each => each.Item.Queue == "cards"), AttemptResult.Done() with { Settlement = new() { Answer = new() } });
        Assert.Empty(_shard.Plan());

        Import(Payer, new PutBack { ForgetsSince = Backup });

        Assert.Equal(Verdict.Conflict, _shard.Handle(attempts.Single(each => each.Item.Queue != "cards")));
        Assert.Equal(Verdict.Done, _shard.Handle(Assert.Single(_shard.Plan())));
        Assert.Contains("Finish", Assert.Single(_shard.Machine.ReadDead()).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_letter_that_the_line_has_not_sent_needs_a_forced_requeue(bool isSentAfterBackup, int requeued)
    {
        _shard.Wait(isSentAfterBackup ? 1001u : 1000u);
        _shard.Commit(Payer, Sending(Message(Wallet, "Credit")));
        _shard.Wait(5000);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Dead("The build is faulty."));
        Assert.Empty(_shard.Plan());

        Import(Payer);

        Assert.Equal(isSentAfterBackup, Assert.Single(_shard.Machine.ReadDead()).Reason.Contains("was put back", StringComparison.Ordinal));
        Assert.Equal(requeued, _shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        Assert.Equal(1 - requeued, _shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
    }

    [Fact]
    public void The_message_of_an_entity_that_equals_its_line_is_dropped_too()
    {
        _shard.Wait(2000);
        _shard.Commit(Payer, Sending(Message(Wallet, "Credit")));

        _shard.Commit(Payer, new Outcome { IsRewrite = true, ImportedAsOf = Backup });
        Import(Wallet);

        Assert.Equal(ReplyKind.Unsent, ReplyTo(Assert.Single(_shard.Plan()), PausedQueues.None)?.Kind);
    }

    [Fact]
    public void An_attempt_from_before_the_put_back_is_not_handled_if_it_arrives_after_the_hold()
    {
        _shard.Wait(2000);
        _shard.Paused = ImportMarks.AllWithHold;
        Import(Wallet);
        _shard.Commit(Payer, Sending(Message(Wallet, "Credit")));
        Attempt slow = Assert.Single(_shard.Plan());
        Import(Payer);
        _shard.Paused = PausedQueues.None;

        _shard.End(slow, EntityDeliverer.ResultOf(slow, Assert.IsType<CallReply>(ReplyTo(slow, PausedQueues.None))));
        Assert.Empty(_shard.Plan());
        _shard.Wait(10_000);

        Assert.Equal(ReplyKind.Unsent, ReplyTo(Assert.Single(_shard.Plan()), PausedQueues.None)?.Kind);
    }

    private void Import(string entity, PutBack? line = null) =>
        _shard.Commit(entity, new Outcome { PutBack = line ?? new PutBack(), StateClock = 1, ImportedAsOf = Backup });

    private CallReply? ReplyTo(Attempt attempt, PausedQueues paused)
    {
        var queued = new Queued { UnsentSince = attempt.Item.UnsentSince, IsFromHold = attempt.IsFromHold };
        return ImportHold.FindReply(_shard.Machine.Tables, paused, new EntityCall(attempt.Item.Call) { Queued = queued });
    }
}
