using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Machine.Progress;
using ActorPhysics.Entities.Server.Progress;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Services;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class LoggedAttemptTests
{
    private const uint SilenceMs = 30_000;

    private static readonly OutboxPolicy Plain = new() { MostInFlight = 4 };
    private static readonly OutboxPolicy Logged = Plain with { WantsLoggedAttempts = true };
    private static readonly OutboxPolicy Once = Plain with { MostAttempts = 1 };

    private readonly List<LoggedAttempt> _interrupted = [];
    private TestShard _shard = new(EntityVersions.Release06);
    private Presence _presence;
    private ulong _tokenEpoch = 1;
    private ulong _lastId;

    [Theory]
    [InlineData(null, 30, 50, false)]
    [InlineData(null, 31, 50, true)]
    [InlineData(true, 30, 50, true)]
    [InlineData(false, 31, 50, false)]
    [InlineData(false, 30, 1, true)]
    public void The_policy_decides_whether_a_start_is_logged(bool? option, int timeoutSeconds, uint attempts, bool isLogged)
    {
        Attempt attempt = Begin(Plain with { WantsLoggedAttempts = option, Timeout = TimeSpan.FromSeconds(timeoutSeconds), MostAttempts = attempts });

        Assert.Equal(isLogged, HeadOf(attempt).Running is not null);
    }

    [Fact]
    public void A_new_leader_repeats_no_running_attempt_and_takes_its_result_once()
    {
        Attempt attempt = Begin(Logged);
        Assert.Empty(ChangeLeader(Plain));

        Report(attempt, Reply());
        Report(attempt, Reply());

        Assert.True(AnswerIn(_shard.Plan()).HasBody);
        Assert.Equal(1, _shard.Queue(OwedQueues.Messages).Pending);
    }

    [Fact]
    public void Inherited_attempts_hold_their_slots()
    {
        Attempt first = Begin(Logged);
        for (int i = 0; i < 9; i++)
        {
            Call($"chat/other{i}");
        }

        Assert.Equal(3, ChangeLeader(Logged).Count);
        Assert.Empty(ChangeLeader(Logged));

        Report(first, AttemptResult.Done());
        Assert.Single(_shard.Plan());
    }

    [Fact]
    public void A_silent_attempt_counts_and_can_neither_end_the_next_one_nor_replace_its_checkpoint()
    {
        Attempt lost = Begin(Logged);
        Save(lost, 2, "kept");
        Save(lost, 1, "overtaken");
        Assert.Empty(After(SilenceMs - 1000));
        _shard.Scheduler.Hear(lost.ToSettlement(SettlementKind.Heartbeat), isOver: false, MonotonicTime.FromMilliseconds(SilenceMs - 1000));
        Assert.Empty(After(SilenceMs - 1000));
        Assert.Empty(After(1000));

        Attempt next = Assert.Single(After(1000));
        Save(lost, 3, "stale");
        Report(lost, AttemptResult.Dead("refused"));
        Report(lost, Reply());

        Assert.Equal((2u, "kept"), (HeadOf(next).Running.Number, HeadOf(next).Checkpoint.ToStringUtf8()));
    }

    [Fact]
    public void Only_the_success_of_a_lost_attempt_ends_a_call_that_waits_for_the_next_one()
    {
        Attempt lost = Begin(Logged);
        Assert.Empty(After(SilenceMs));

        Report(lost, AttemptResult.Dead("refused"));
        Report(lost, new AttemptResult(new Settlement { Answer = new ServiceAnswer { Refusal = "no" } }, DeliveryOutcome.Refused));
        Report(lost, Reply());
        Report(lost, Reply());

        Assert.True(AnswerIn(After(1000)).HasBody);
        Assert.Equal((0, 1), (_shard.Queue("model").Pending, _shard.Queue(OwedQueues.Messages).Pending));
    }

    [Theory]
    [InlineData("fails")]
    [InlineData("is refused")]
    [InlineData("is lost")]
    public void A_success_that_comes_during_the_next_attempt_is_the_answer_once_that_has_ended(string fate)
    {
        Attempt lost = Begin(Logged);
        Assert.Empty(After(SilenceMs));
        Attempt next = Assert.Single(After(1000));

        Report(lost, Reply());
        Assert.Empty(ChangeLeader(Logged));
        if (fate != "is lost")
        {
            var refusal = new AttemptResult(new Settlement { Answer = new ServiceAnswer { Refusal = "no" } }, DeliveryOutcome.Refused);
            Report(next, fate == "fails" ? AttemptResult.Failed("cancelled") : refusal);
        }

        Assert.True(AnswerIn(After(SilenceMs)).HasBody);
        Assert.Equal(0, _shard.Queue("model").Pending);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public void A_call_is_late_only_from_the_end_of_the_pause_that_it_has_asked_for(int calls)
    {
        for (int i = 0; i < calls; i++)
        {
            Call($"chat/{i}");
            Report(Assert.Single(Lead(Logged)), AttemptResult.Failed("busy") with { RetryAfter = TimeSpan.FromHours(1), ReplacesBackoff = true });
        }

        _shard.Wait(3_000_000);
        Assert.Null(_shard.Calls.FindDelay(_shard.Queue("model")));

        _shard.Wait(3_000_000);
        Assert.NotNull(_shard.Calls.FindDelay(_shard.Queue("model")));
    }

    [Theory]
    [InlineData("is silent", null)]
    [InlineData("reports", 7u)]
    [InlineData("is lost", ReportedRuns.Unknown)]
    [InlineData("loses its leader", ReportedRuns.Unknown)]
    public void The_end_of_a_cancelled_call_is_listed_if_its_attempt_may_have_reported_progress(string fate, uint? run)
    {
        Attempt attempt = Begin(fate == "loses its leader" ? Plain : Logged);
        attempt.Call = new RunningCall(null!, attempt.Item, [], _ => Task.CompletedTask, _ => { }) { ProgressRun = run ?? 0 };
        _shard.Commit("chat/a", TestShard.Sending(new Send { Cancel = "turn" }));
        if (fate is "is silent" or "reports")
        {
            Report(attempt, AttemptResult.Failed("stopped"));
        }

        ChangeLeader(_shard.Policy);
        After(SilenceMs);

        Assert.Equal(0, _shard.Queue("model").Pending);
        Assert.Equal(run, CallEndsFeature.Read(_shard.Machine.Tables, "chat/a"u8).Rows.SingleOrDefault()?.Run);
    }

    [Fact]
    public void A_held_restore_repeats_a_running_attempt_only_once_it_is_resumed_and_with_its_checkpoint()
    {
        Save(Begin(Logged), 1, "job");
        _shard = _shard.Restore(incarnation: 8);
        _shard.Paused = PausedQueues.All;
        Assert.Empty(Lead(Logged));
        Assert.Empty(After(SilenceMs));
        Assert.Empty(After(SilenceMs));

        _shard.Paused = PausedQueues.None;

        Attempt next = Assert.Single(_shard.Plan());
        Assert.Equal((2u, "job", false), (next.Record!.Number, next.Item.Checkpoint.ToStringUtf8(), next.IsOwn));
    }

    [Fact]
    public void A_sole_attempt_that_a_backup_holds_is_in_doubt_and_not_repeated()
    {
        Begin(Once);
        _shard = _shard.Restore(incarnation: 8);
        Assert.Empty(Lead(Once));

        Assert.True(AnswerIn(After(SilenceMs)).HasFailure);
    }

    [Fact]
    public void A_checkpoint_and_a_result_pass_the_lock_of_a_transaction_that_cancels_the_call()
    {
        Attempt attempt = Begin(Logged);
        var key = SpaceKey.OfText("chat/a");
        var part = new TransactionPartId(new TransactionId(new LogTime(_shard.Now), 1), new PartNumber(1));
        PartAnchor[] parts = [new("", new GroupId(2), SpaceKey.OfText("chat/b")), new("", new GroupId(1), key)];
        byte[] commit = _shard.RequestOf("chat/a", TestShard.Sending(new Send { Cancel = "turn" })).ToByteArray();
        _shard.Apply(CommandKind.Prepare, TransactionCodec.Encode(new PartOrder(part, key, [], [commit], [.. parts])));
        Assert.True(_shard.State.Transactions!.HasLocks);

        Save(attempt, 1, "job");
        Assert.Equal("job", HeadOf(attempt).Checkpoint.ToStringUtf8());
        Report(attempt, Reply());
        var finish = new FinishOrder(part, key, IsCommitted: true, new LogTime(_shard.Now), default, "");
        _shard.Apply(CommandKind.Finish, TransactionCodec.Encode(finish));

        Assert.False(_shard.State.Transactions.HasLocks);
        Assert.True(AnswerIn(_shard.Plan()) is { HasBody: true, IsCancelled: false });
    }

    [Fact]
    public void A_lost_sole_attempt_is_in_doubt_whatever_the_policy_of_the_next_leader()
    {
        Begin(Once);
        ChangeLeader(Plain);
        _presence = Presence.Gone;

        Assert.Contains("has started again", AnswerIn(After(2000)).Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_call_that_was_made_as_at_most_once_is_logged_under_any_policy()
    {
        _shard.Apply(CommandKind.SettleOwed, new Settlements { AtMostOnce = new QueueNames { Names = { "model" } } }.ToByteArray());
        Call("chat/a");

        Assert.True(Assert.Single(ChangeLeader(Plain)) is { IsLogged: true, IsLast: true });
    }

    [Fact]
    public void An_attempt_that_was_not_logged_is_not_repeated_by_a_leader_that_allows_one()
    {
        Assert.False(Begin(Plain with { MostAttempts = 50 }).IsLogged);

        Assert.True(AnswerIn(ChangeLeader(Once)).HasFailure);
    }

    [Fact]
    public void A_withdrawn_start_uses_no_attempt()
    {
        Report(Begin(Once), AttemptResult.Postponed() with { GoesOnAtOnce = true });

        Assert.True(Assert.Single(ChangeLeader(Once)).Record is { Number: 1, Serial: 2 });
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    public void Only_the_refusal_of_a_stale_token_uses_no_attempt(ulong tokenEpoch, uint counted)
    {
        _tokenEpoch = tokenEpoch;
        Attempt attempt = Begin(Logged);
        AttemptResult fenced = AttemptResult.Failed("412");
        fenced.Settlement.IsFenced = true;

        Report(attempt, fenced);

        Assert.Equal(counted, HeadOf(attempt).Attempts);
    }

    [Fact]
    public void A_cancellation_interrupts_the_attempt_and_waits_for_its_end()
    {
        Attempt attempt = Begin(Logged);
        _shard.Commit("chat/a", TestShard.Sending(new Send { Cancel = "turn" }));
        Assert.Empty(_shard.Plan());
        Assert.Contains(attempt.Record!, _interrupted);

        Report(attempt, AttemptResult.Failed("stopped"));

        Assert.True(AnswerIn(_shard.Plan()) is { IsCancelled: true, HasFailure: true });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_erasure_removes_the_checkpoint_and_takes_no_other(bool cancelsCalls)
    {
        Attempt attempt = Begin(Logged);
        Save(attempt, 1, "private");

        _shard.Commit("chat/a", new Outcome { Deleted = true, Erases = true, CancelsCalls = cancelsCalls });
        After(1);
        Save(attempt, 2, "private");

        Assert.Empty(HeadOf(attempt).Checkpoint);
        Assert.Equal(cancelsCalls, _interrupted.Count > 0);
    }

    [Fact]
    public async Task A_unit_test_can_make_an_attempt_with_a_checkpoint_within_its_limit()
    {
        var call = new CallAttempt { Number = 2 };
        Assert.Null(call.ReadCheckpoint<string>());
        await call.SaveCheckpointAsync("job 7");

        EntityException refusal = await Assert.ThrowsAsync<EntityException>(() => call.SaveCheckpointAsync(new string('x', 16 * 1024)));

        Assert.Equal((EntityFailure.TooLarge, "job 7"), (refusal.Failure, call.ReadCheckpoint<string>()));
        Assert.Throws<ArgumentOutOfRangeException>(() => new RetryLaterException(TimeSpan.FromHours(25), "busy"));
    }

    private static AttemptResult Reply() =>
        new(new Settlement { Answer = new ServiceAnswer { Body = ByteString.CopyFromUtf8("1") } }, DeliveryOutcome.Delivered);

    private static ServiceAnswer AnswerIn(List<Attempt> begun) => Assert.IsType<ServiceAnswer>(Assert.Single(begun).Item.Call.Message.Answer);

    private OwedItem HeadOf(Attempt attempt) => _shard.Machine.Tables.Lanes.Find(attempt.Lane.Span)!.Head;

    private void Call(string entity) => _shard.Commit(entity, TestShard.Sending(new Send(TestShard.Call("model")) { Name = "turn" }));

    private Attempt Begin(OutboxPolicy policy)
    {
        Call("chat/a");
        return Assert.Single(Lead(policy));
    }

    private List<Attempt> ChangeLeader(OutboxPolicy policy)
    {
        _shard = _shard.Restart();
        _shard.IsFirstLeader = false;
        return Lead(policy);
    }

    private List<Attempt> Lead(OutboxPolicy policy)
    {
        _shard.Policy = policy;
        _shard.Sees = view => view with
        {
            NewRecord = () => new LoggedAttempt { Id = ++_lastId, Node = 1, Group = 1, LeaderEpoch = _tokenEpoch, MaxSilenceMs = SilenceMs },
            PresenceOf = (_, _) => _presence,
            Interrupt = _interrupted.Add,
        };
        return _shard.Plan();
    }

    private List<Attempt> After(ulong milliseconds)
    {
        _shard.Wait(milliseconds);
        return _shard.Plan();
    }

    private void Report(Attempt attempt, AttemptResult result)
    {
        Settlement end = _shard.Scheduler.Complete(attempt, result, new LogTime(_shard.Now));
        Apply(end);
        _shard.Scheduler.Hear(end, isOver: true, now: default);
    }

    private void Save(Attempt attempt, uint number, string value) => Apply(new Settlement(attempt.ToSettlement(SettlementKind.Checkpoint))
    {
        Checkpoint = ByteString.CopyFromUtf8(value),
        CheckpointNumber = number,
    });

    private void Apply(Settlement settlement) => _shard.Apply(CommandKind.SettleOwed, new Settlements { Rows = { settlement } }.ToByteArray());
}
