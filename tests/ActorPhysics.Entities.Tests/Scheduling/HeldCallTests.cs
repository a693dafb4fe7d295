using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>The calls that a shard of release 0.6.0 holds.</summary>
public sealed class HeldCallTests
{
    private const ulong HourMs = 3_600_000;
    private static readonly ulong Doubt = HeadStart.InDoubt(KeyDoubt.Release, HourMs);

    private readonly TestShard _shard = new(EntityVersions.Release06);

    [Fact]
    public void Only_a_forced_requeue_sends_held_calls_and_they_keep_their_order()
    {
        _shard.Commit("loan/a", Sending(Held("A"), Held("B"), Held("C")));
        _shard.Commit("loan/a", new Outcome { Steering = Steering.Retry });
        TestShard shard = _shard.Restore(incarnation: 8);
        shard.Wait(48 * HourMs);
        Assert.Equal(3, shard.ChangeDead(DeadLetterAction.Requeue).InDoubt);
        Assert.Empty(shard.Plan());

        shard.ChangeDead(DeadLetterAction.ForceRequeue);

        foreach (char name in "ABC")
        {
            Attempt call = Assert.Single(shard.Plan());
            Assert.Equal(($"{name}", KeyDoubt.None, false),
                (call.Item.Call.Message.Name, HeadStart.DoubtOf(call.ToOrigin().HeadStartMs), call.IsFirst));
            shard.End(call, AttemptResult.Done());
        }
    }

    [Fact]
    public void The_letters_name_the_order_and_the_keys_with_which_the_calls_then_go_out()
    {
        _shard.Commit("loan/a", Sending(Held("A"), Held("B")));
        string[] reasons = [.. OwedListing.ReadDead(_shard.Machine.Tables).Select(letter => letter.Reason).Order(StringComparer.Ordinal)];

        _shard.ChangeDead(DeadLetterAction.ForceRequeue);

        for (int number = 1; number <= 2; number++)
        {
            Attempt call = Assert.Single(_shard.Plan());
            string expected = $"number {number} in its sender's order. It would have the key {EffectIds.Decode(call.Item.Id)}.";
            Assert.EndsWith(expected, reasons[number - 1], StringComparison.Ordinal);
            _shard.End(call, AttemptResult.Done());
        }
    }

    [Fact]
    public void Dropped_calls_are_answered_in_doubt_and_new_tries_are_held_too()
    {
        _shard.Commit("loan/a", Sending(Held("A"), Held("B")));

        _shard.ChangeDead(DeadLetterAction.Drop);

        for (int answers = 0; answers < 2; answers++)
        {
            Attempt answer = Assert.Single(_shard.Plan());
            Assert.True(answer.Item.Call.Message.Answer is { IsCancelled: true, Failure: not "" });
            _shard.Handle(answer, Sending(Call("cards")));
        }

        Assert.Empty(_shard.Plan());
        Assert.Equal(2, _shard.Queue("cards").Dead);
    }

    [Fact]
    public void A_cancellation_ends_a_held_call_and_its_dead_letter()
    {
        _shard.Commit("loan/a", Sending(Held("A"), Held("B")));

        _shard.Commit("loan/a", Sending(new Send { Cancel = "A" }, new Send { Cancel = "B" }));

        Assert.Equal(OwedQueues.Messages, Assert.Single(_shard.Plan()).Item.Queue);
        Assert.True(_shard.Queue("cards") is { Pending: 0, Dead: 0 });
    }

    [Fact]
    public void A_call_that_is_requeued_after_its_deadline_is_held_again()
    {
        _shard.Commit("loan/a", Sending(new Send(Held("A")) { WantsAnswer = false, Deadline = Start + 1 }));
        _shard.Wait(1);
        Assert.Empty(_shard.Plan());

        Assert.Equal(1, _shard.ChangeDead(DeadLetterAction.Requeue).Changed);

        Assert.Empty(_shard.Plan());
        Assert.True(_shard.Queue("cards") is { Pending: 1, Dead: 1 });
    }

    [Fact]
    public void The_held_call_of_an_erased_entity_can_still_be_sent()
    {
        _shard.Commit("loan/a", Sending(Held("A")));
        _shard.Commit("loan/a", new Outcome { Deleted = true, Erases = true });
        _shard.Wait(1);
        Assert.Empty(_shard.Plan());

        _shard.ChangeDead(DeadLetterAction.ForceRequeue);

        Assert.Equal("cards", Assert.Single(_shard.Plan()).Item.Queue);
    }

    [Theory]
    [InlineData(HourMs - 1, true)]
    [InlineData(HourMs, false)]
    [InlineData(2 * HourMs, false)]
    public void A_doubt_passes_through_messages_and_timers_as_far_as_the_former_cluster_can_have_come(ulong delayMs, bool isHeld)
    {
        _shard.Commit("bank/a", Sending(new Send(Message("loan/a")) { HeadStartMs = Doubt }));
        _shard.Handle(Assert.Single(_shard.Plan()), Setting(Timer("later", Start + delayMs)));
        _shard.Wait(delayMs);

        _shard.Handle(Assert.Single(_shard.Plan()), Sending(Call("cards")));

        Assert.Equal(isHeld ? [] : [0UL], _shard.Plan().Select(call => call.ToOrigin().HeadStartMs));
    }

    private static Send Held(string name) => new(Call("cards", name)) { Name = name, HeadStartMs = Doubt };
}
