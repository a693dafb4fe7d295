using ActorPhysics.Entities.Runtime;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>The log of a put-back under version 20 must replay as it ran. <see cref="WorkUnderWayTests"/> has the present rules.</summary>
public sealed class SharedReceiptTests
{
    private const string Wallet = "wallet/a";

    private readonly TestShard _shard = new(EntityRequests.WorkUnderWayVersion);
    private readonly List<Attempt> _messages = [];
    private int _handled;

    [Theory]
    [InlineData(true, 1)]
    [InlineData(true, 2)]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    public void It_is_not_handled_beside_its_repeat(bool isCall, int putBacks)
    {
        PutBack line = FireAfterExport(isCall);

        for (int time = 0; time < putBacks; time++)
        {
            _shard.Commit(Wallet, new Outcome { PutBack = line });
            Fire(isCall);
        }

        HandleMessages(hasEffect: true);
        Assert.Equal(1, _handled);
    }

    [Theory]
    [InlineData("queued answer", true, 2)]
    [InlineData("queued message", true, 2)]
    [InlineData("pending call", false, 2)]
    [InlineData("pending call", true, 1)]
    public void One_that_comes_before_the_timer_comes_again_unless_a_pending_call_has_taken_effect(string work, bool hasEffect, int handled)
    {
        bool isCall = work != "queued message";
        _shard.Paused = PausedQueues.None.With("cards", isPaused: work == "pending call");
        PutBack line = FireAfterExport(isCall);
        _shard.Commit(Wallet, new Outcome { PutBack = line });
        _shard.Paused = PausedQueues.None.With(OwedQueues.Timers, isPaused: true);
        AnswerCalls();
        HandleMessages(hasEffect);
        Assert.Equal(1, _handled);

        _shard.Paused = PausedQueues.None;
        Fire(isCall);
        HandleMessages(hasEffect: true);

        Assert.Equal(handled, _handled);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void One_that_a_further_put_back_has_undone_comes_again(bool isCall)
    {
        PutBack line = FireAfterExport(isCall);

        for (int time = 0; time < 3; time++)
        {
            _shard.Commit(Wallet, new Outcome { PutBack = line });
            Fire(isCall);
            HandleMessages(hasEffect: true);
        }

        Assert.Equal(3, _handled);
    }

    [Fact]
    public void An_answer_is_not_handled_beside_a_repeat_that_comes_days_later()
    {
        _shard.Paused = PausedQueues.None.With("cards", isPaused: true);
        PutBack line = FireAfterExport(isCall: true);
        _shard.Commit(Wallet, new Outcome { PutBack = line });
        _shard.Paused = PausedQueues.None.With(OwedQueues.Timers, isPaused: true);
        AnswerCalls();
        HandleMessages(hasEffect: true);
        Assert.Equal(1, _handled);
        for (int minute = 0; minute < 2 * 24 * 60; minute++)
        {
            _shard.Wait(60_000);
            _shard.Commit("shop/a", new Outcome());
        }

        _shard.Paused = PausedQueues.None;
        Fire(isCall: true);
        Assert.Single(_messages);
        HandleMessages(hasEffect: true);

        Assert.Equal(1, _handled);
    }

    private PutBack FireAfterExport(bool isCall)
    {
        _shard.Commit(Wallet, Setting(Timer("top up", Start + 1000)));
        PutBack line = _shard.Export(Wallet);
        Fire(isCall);
        return line;
    }

    private void Fire(bool isCall)
    {
        _shard.Wait(1000);
        _shard.Handle(Assert.Single(PlanOthers()), Sending(isCall ? Call("cards") : Message(Wallet)));
        AnswerCalls();
    }

    private void AnswerCalls()
    {
        foreach (Attempt call in PlanOthers())
        {
            _shard.End(call, new AttemptResult(new Settlement { Answer = new ServiceAnswer() }, DeliveryOutcome.Delivered));
        }

        Assert.Empty(PlanOthers());
    }

    private Attempt[] PlanOthers()
    {
        ILookup<bool, Attempt> begun = _shard.Plan().ToLookup(attempt => attempt.Item.Queue == OwedQueues.Messages);
        _messages.AddRange(begun[true]);
        return [.. begun[false]];
    }

    private void HandleMessages(bool hasEffect)
    {
        while (_messages is [var message])
        {
            _messages.Clear();
            EntityRequest request = _shard.RequestOf(Wallet, new Outcome { Origin = message.ToOrigin() });
            if (!hasEffect)
            {
                request.Commit.Outcomes[0].ClearChange();
            }

            _handled += _shard.Apply(request) == Verdict.Done ? 1 : 0;
            _shard.End(message, AttemptResult.Done());
            Assert.Empty(PlanOthers());
        }
    }
}
