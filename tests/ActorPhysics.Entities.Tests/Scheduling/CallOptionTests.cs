using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class CallOptionTests
{
    private readonly TestShard _shard = new();

    [Fact]
    public void Calls_of_one_entity_to_one_destination_leave_in_order_unless_they_are_unordered()
    {
        _shard.Commit("order/a", Sending(Call("cards", "first"), Call("cards", "second"), new Send(Call("cards", "free")) { IsUnordered = true }));

        Assert.Equal(["first", "free"], _shard.Plan().Select(attempt => attempt.Item.Call.Message.Name));
    }

    [Fact]
    public void A_call_that_waits_behind_another_is_cancelled_for_certain()
    {
        _shard.Commit("order/a", Sending(Call("cards", "first"), Named("pay"), Call("cards", "third")));
        Attempt first = Assert.Single(_shard.Plan());

        _shard.Commit("order/a", Sending(new Send { Cancel = "pay" }, new Send { Cancel = "pay" }, new Send { Cancel = "unknown" }));

        Assert.True(OnlyAnswer() is { Name: "pay", IsCancelled: true, HasRefusal: true });
        _shard.End(first, AttemptResult.Done());
        Assert.Equal("third", Assert.Single(_shard.Plan()).Item.Call.Message.Name);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_call_that_nobody_attempted_is_cancelled_for_certain_only_by_its_first_leader(bool isFirstLeader)
    {
        _shard.Paused = PausedQueues.All;
        _shard.IsFirstLeader = isFirstLeader;
        _shard.Commit("order/a", Sending(Named("pay")));
        _shard.Commit("order/a", Sending(new Send { Cancel = "pay" }));

        Assert.Equal(isFirstLeader, OnlyAnswer().HasRefusal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_cancellation_waits_for_the_attempt_that_runs(bool succeeds)
    {
        _shard.Commit("order/a", Sending(Named("pay")));
        Attempt running = Assert.Single(_shard.Plan());
        _shard.Commit("order/a", Sending(new Send { Cancel = "pay" }));
        Assert.Empty(_shard.Plan());

        var success = new Settlement { Answer = new ServiceAnswer { Body = ByteString.Empty } };
        _shard.End(running, succeeds ? new AttemptResult(success, DeliveryOutcome.Delivered) : AttemptResult.Failed("no answer"));

        ServiceAnswer answer = OnlyAnswer();
        Assert.Equal((succeeds, !succeeds, !succeeds), (answer.HasBody, answer.HasFailure, answer.IsCancelled));
    }

    [Fact]
    public void A_second_call_of_a_name_cancels_the_first_and_can_be_cancelled_itself()
    {
        _shard.Paused = PausedQueues.All;
        _shard.Commit("order/a", Sending(Named("pay"), Named("pay")));
        _shard.Handle(Assert.Single(_shard.Plan()));
        Assert.Equal(1, _shard.Queue("cards").Pending);

        _shard.Commit("order/a", Sending(new Send { Cancel = "pay" }));

        Assert.True(OnlyAnswer().IsCancelled);
        Assert.Equal(0, _shard.Queue("cards").Pending);
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.NamedCalls).MoveNext());
    }

    [Fact]
    public void A_deadline_ends_a_call_although_its_destination_has_no_free_slot()
    {
        for (int i = 0; i < 4; i++)
        {
            _shard.Commit($"order/{i}", Sending(Call("cards")));
        }

        Assert.Equal(4, _shard.Plan().Count);
        _shard.Commit("order/a", Sending(new Send(Call("cards")) { Deadline = Start + 500 }));
        _shard.Wait(499);
        Assert.Empty(_shard.Plan());

        _shard.Wait(1);
        Assert.True(OnlyAnswer() is { HasRefusal: true, IsCancelled: false });
    }

    [Fact]
    public void A_call_without_an_answer_becomes_a_dead_letter_at_its_deadline()
    {
        _shard.Commit("order/a", Sending(new Send(Call("mail")) { WantsAnswer = false, Deadline = Start }));

        Assert.Empty(_shard.Plan());
        Assert.Contains("deadline", Assert.Single(_shard.Machine.ReadDead()).Reason, StringComparison.Ordinal);
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.Deadlines).MoveNext());
    }

    [Fact]
    public void Answers_are_logged_in_commands_that_fit_and_one_that_cannot_fit_is_in_doubt()
    {
        _shard.Commit("order/a", Sending(Enumerable.Repeat(new Send(Call("cards")) { IsUnordered = true }, 3)));
        foreach ((Attempt attempt, int kiB) in _shard.Plan().Zip([40, 40, 100]))
        {
            var answer = new ServiceAnswer { Body = ByteString.CopyFrom(new byte[kiB * 1024]) };
            _shard.End(attempt, new AttemptResult(new Settlement { Answer = answer }, DeliveryOutcome.Delivered));
        }

        foreach (bool isWhole in (bool[])[true, true, false])
        {
            Attempt answer = Assert.Single(_shard.Plan());
            Assert.Equal((isWhole, !isWhole), (answer.Item.Call.Message.Answer.HasBody, answer.Item.Call.Message.Answer.HasFailure));
            _shard.Handle(answer);
        }
    }

    private static Send Named(string name) => new(Call("cards")) { Name = name };

    private ServiceAnswer OnlyAnswer() => Assert.Single(_shard.Plan()).Item.Call.Message.Answer;
}
