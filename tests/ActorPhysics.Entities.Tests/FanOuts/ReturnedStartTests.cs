using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.FanOuts;

/// <summary>An item has the tag of an undone child until its parent has handled the returned start. That child ends meanwhile.</summary>
public sealed class ReturnedStartTests
{
    private readonly Printery _shop = new();

    private string Printed => string.Join(' ', _shop.Calls.Select(Printery.TextOf));

    [Fact]
    public async Task The_end_of_the_undone_child_is_not_taken_for_that_of_the_new_one()
    {
        await ReturnStartAsync();
        await _shop.AnswerAsync("a");

        await FinishAsync();

        Assert.Equal(("a a b", "Done: A, B"), (Printed, _shop.Summary));
    }

    [Fact]
    public async Task The_result_of_the_undone_child_is_listed_as_a_dead_letter()
    {
        await ReturnStartAsync();
        await _shop.AnswerAsync("a");

        _shop.Delays = _ => false;
        await _shop.DeliverAsync();

        Assert.Equal([StepSignal.Ended], _shop.DeadLetters);
    }

    [Fact]
    public async Task The_end_that_a_probe_brings_is_not_taken()
    {
        await ReturnStartAsync(endsUndoneChild: true);
        _shop.Shard.Wait(3_600_000);
        await _shop.DeliverAsync();

        await FinishAsync();

        Assert.Equal(("a b a b", "Done: A, B"), (Printed, _shop.Summary));
    }

    [Fact]
    public async Task The_end_is_no_late_answer_if_the_step_is_left()
    {
        await ReturnStartAsync();
        await _shop.AskAsync(new Act("leave"));
        await _shop.AnswerAsync("a");

        await FinishAsync();

        Assert.Equal(("a a", "Withdrawn: A, late doubt"), (Printed, _shop.Summary));
    }

    [Fact]
    public async Task The_end_is_not_taken_if_a_further_put_back_brings_the_returned_start_back()
    {
        await ReturnStartAsync();
        Action putBack = _shop.Export(withTimers: true, withRequests: true);
        await _shop.AnswerAsync("a");
        _shop.Delays = message => message.Name == StepSignal.Ended;
        await _shop.DeliverAsync();
        putBack();

        await FinishAsync();

        Assert.Equal(("a a b", "Done: A, B"), (Printed, _shop.Summary));
    }

    [Fact]
    public async Task An_export_has_the_returned_start_even_if_it_lacks_room_for_the_messages_before_it()
    {
        await ReturnStartAsync(backlog: EntityRequests.MaxPageRows);

        var line = new PutBack();
        var headStarts = new ExportedHeadStarts(_shop.Shard.State.MachineVersion, _shop.Shard.State.Time);
        Assert.False(ExportedRequests.TryReadAll(_shop.Tables, Printery.BookKey, headStarts, line));
        Assert.Contains(line.Awaited, work => StepItems.IsReturnedStart(work.Send.Message));
    }

    [Fact]
    public async Task A_returned_start_is_never_given_up_since_the_ends_behind_it_would_be_taken()
    {
        _shop.Shard.Policy = _shop.Shard.Policy with { MostAttempts = 1 };
        await ReturnStartAsync();
        Attempt attempt = _shop.Delayed.Single();

        Assert.False(attempt.IsLast);
        Assert.True(EntityDeliverer.ResultOf(attempt, new CallReply { Kind = ReplyKind.TooOld }).IsPostponed);
    }

    [Fact]
    public async Task A_returned_start_keeps_its_lane_behind_an_earlier_answer_with_its_tag()
    {
        await ReturnStartAsync();
        Action putBack = _shop.Export(withTimers: true);
        for (int time = 0; time < 2; time++)
        {
            putBack();
            await _shop.DeliverAsync();
        }

        OwedItem[] returned = [.. OwedListing.ReadAll(_shop.Tables).Where(item => StepItems.IsReturnedStart(item.Call.Message))];
        Assert.Equal([false, false, false], returned.Select(item => item.IsUnordered));
    }

    /// <summary>Without the skipped turn, "b" is started where "a" was. The parent has not handled that start's return afterwards.</summary>
    /// <param name="backlog">How many messages to itself wait before that.</param>
    private async Task ReturnStartAsync(bool endsUndoneChild = false, int backlog = 0)
    {
        await _shop.PublishAsync(new Publish("children in turn", Days: 30), "a", "b");
        Action putBack = _shop.Export(withTimers: true);
        await _shop.AskAsync(new Act("skip a turn"));
        _shop.Shard.Wait(3_600_000);
        await _shop.DeliverAsync();
        await _shop.AnswerAsync(endsUndoneChild ? ["a", "b"] : []);

        putBack();
        await ForceAsync();

        // The call of the new child is answered, and not that of the undone one.
        _shop.Running.Reverse();
        _shop.Delays = message => message.Name == StepSignal.Next;
        await _shop.AnswerAsync("a");
        QueueSlowAnswers(backlog);
        _shop.Delays = message => StepItems.IsReturnedStart(message) || message.Name == "slow";
        await _shop.DeliverAsync();
        Assert.Single(_shop.Delayed);
    }

    private void QueueSlowAnswers(int count)
    {
        var slow = new Send { Entity = Printery.BookKey, Message = new Message { Name = "slow", Answer = new ServiceAnswer() } };
        var outcome = new Outcome { Sends = { Enumerable.Repeat(slow, count) } };
        EntityRequest request = _shop.Shard.RequestOf("book/a", outcome);
        outcome.State = _shop.Tables.RowOf(Printery.BookKey.Span).State;
        Assert.Equal(Verdict.Done, _shop.Shard.Apply(request));
    }

    private async Task FinishAsync()
    {
        _shop.Delays = _ => false;
        await ForceAsync();
        await _shop.AnswerAllAsync();
    }

    private async Task ForceAsync()
    {
        await _shop.DeliverAsync();
        _shop.Shard.ChangeDead(DeadLetterAction.ForceRequeue);
        await _shop.DeliverAsync();
    }
}
