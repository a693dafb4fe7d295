using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.FanOuts;

/// <summary>Fan-outs through deletions, put-backs and mistakes.</summary>
public sealed class FanOutRepairTests
{
    private const int LargeReply = 30_000;

    private static readonly string[] Texts = [.. Enumerable.Range(0, 30).Select(number => $"{number}")];
    private static readonly string[] LateAnswers = [.. Texts.Select((_, place) => $"late {LargeReply + place}")];

    private readonly Printery _shop = new();

    [Theory]
    [InlineData("children", false, "Done: doubt, doubt")]
    [InlineData("listed children", true, "Done: doubt, doubt")]
    [InlineData("named child", false, "Done: doubt")]
    [InlineData("named child", true, "Done: doubt")]
    public async Task A_parent_that_is_put_back_after_days_starts_no_child_again(string way, bool erases, string summary)
    {
        await _shop.PublishAsync(new Publish(way, AtOnce: 1, Days: 30), "a", "b");
        Action putBack = _shop.Export();
        await _shop.AnswerAllAsync();
        _shop.Calls.ForEach(call => _shop.Shard.Commit(call.Call.Key.ToStringUtf8(), new Outcome { Deleted = true, Erases = erases }));
        for (int minute = 0; minute < 2 * 24 * 60; minute++)
        {
            _shop.Shard.Wait(60_000);
            _shop.Shard.Commit("shop/a", new Outcome());
        }

        putBack();
        for (int day = 0; day < 3; day++)
        {
            await _shop.DeliverAsync();
            _shop.Shard.Wait(86_400_000);
        }

        Assert.Empty(_shop.Running);
        Assert.Equal(summary, _shop.Summary);
    }

    [Fact]
    public async Task A_result_is_tried_again_until_a_parent_that_was_put_back_comes_to_its_step()
    {
        await _shop.PublishAsync(new Publish("later children", AtOnce: 1, Days: 30), "a");
        Action putBack = _shop.Export(withTimers: true);
        _shop.Shard.Wait(3_600_000);
        await _shop.DeliverAsync();
        PausedQueues usual = _shop.Shard.Paused;
        _shop.Shard.Paused = usual.With(OwedQueues.Timers, isPaused: true);
        putBack();

        await Assert.ThrowsAsync<InvalidOperationException>(() => _shop.AnswerAsync("a"));
        _shop.Shard.Paused = usual;
        await _shop.DeliverAsync();

        Assert.Equal("Done: A", _shop.Summary);
        Assert.Empty(_shop.DeadLetters);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_child_that_is_put_back_tells_its_end_again_at_once(bool withParent)
    {
        await _shop.PublishAsync(new Publish("children", Days: 30), "a");
        Action putChildBack = _shop.Export(withRequests: true, entity: _shop.Calls[0].Call.Key.ToStringUtf8());
        Action putParentBack = withParent ? _shop.Export(withTimers: true) : () => { };
        await _shop.AnswerAllAsync();

        putChildBack();
        putParentBack();
        await _shop.AnswerAllAsync();

        Assert.Equal("Done: A", _shop.Summary);
        Assert.Empty(_shop.DeadLetters);
    }

    [Theory]
    [InlineData(DeadLetterAction.Drop, 2, "Done: doubt, doubt, C")]
    [InlineData(DeadLetterAction.ForceRequeue, 4, "Done: A, B, C")]
    internal async Task Children_that_an_undone_step_has_started_under_other_ids_are_held(DeadLetterAction action, int calls, string summary)
    {
        await _shop.PublishAsync(new Publish("later children", Days: 30), "a", "b", "c");
        Action putBack = _shop.Export(withTimers: true);
        _shop.Shard.Wait(1000);
        await _shop.PublishAsync(new Publish("children", Days: 30), "a", "b");
        await _shop.AnswerAllAsync();

        putBack();
        _shop.Shard.Wait(3_600_000);
        await _shop.AnswerAllAsync();

        Assert.Equal(["a", "b", "c"], _shop.Calls.Select(Printery.TextOf));
        Assert.Equal(2, _shop.Shard.ChangeDead(action).Changed);
        await _shop.AnswerAllAsync();
        Assert.Equal((calls + 1, summary), (_shop.Calls.Count, _shop.Summary));
    }

    [Theory]
    [InlineData(DeadLetterAction.Drop, 1, "a b", "Done: doubt, doubt")]
    [InlineData(DeadLetterAction.ForceRequeue, 1, "a b a b", "Done: A, B")]
    [InlineData(DeadLetterAction.ForceRequeue, 3, "a b a b", "Done: A, B")]
    internal async Task A_child_in_the_place_of_an_undone_one_does_not_get_its_result(
        DeadLetterAction action, int putBacks, string printed, string summary)
    {
        await _shop.PublishAsync(new Publish("children in turn", Days: 30), "a", "b");
        Action putBack = _shop.Export(withTimers: true);
        await _shop.AskAsync(new Act("skip a turn"));
        await PassAnHourAsync();
        Assert.Equal("Done: A, B", _shop.Summary);

        for (int time = 0; time < putBacks; time++)
        {
            // Without the skipped turn, "b" is started where "a" was.
            putBack();
            long heldStarts = 0;
            for (int hour = 0; hour < 6; hour++)
            {
                await PassAnHourAsync();
                heldStarts += _shop.Shard.Queue(OwedQueues.Messages).Dead;
                _shop.Shard.ChangeDead(action);
            }

            Assert.Equal((printed, summary, 2L), (string.Join(' ', _shop.Calls.Select(Printery.TextOf)), _shop.Summary, heldStarts));
        }

        Task PassAnHourAsync()
        {
            _shop.Shard.Wait(3_600_000);
            return _shop.AnswerAllAsync();
        }
    }

    [Theory]
    [InlineData("calls", "delete")]
    [InlineData("listed children", "delete")]
    [InlineData("listed calls", "expire")]
    public async Task A_deletion_hands_on_all_held_answers_also_through_a_restart(string way, string how)
    {
        await HoldAnswersAsync(way);
        await _shop.AskAsync(new Act(how));
        var restarted = new Printery(_shop.Shard.Restart());

        await restarted.DeliverAsync();

        Assert.Equal(LateAnswers, restarted.Book.Seen, StringComparer.Ordinal);
        Assert.Empty(restarted.DeadLetters);
    }

    [Fact]
    public async Task The_answer_whose_method_deletes_the_process_is_not_handed_on()
    {
        await HoldAnswersAsync("listed calls");

        await _shop.AnswerAsync("pulp");

        Assert.Equal(LateAnswers, _shop.Book.Seen, StringComparer.Ordinal);
    }

    [Theory]
    [InlineData("erase")]
    [InlineData("delete", "erase")]
    public async Task Held_answers_are_work_from_before_an_erasure_and_go_on_after_a_dead_letter(params string[] acts)
    {
        await HoldAnswersAsync("listed calls");
        foreach (string act in acts)
        {
            await _shop.AskAsync(new Act(act));
        }

        Assert.InRange(_shop.Shard.Queue(OwedQueues.Messages).Pending, 1, Texts.Length / 2);
        while (_shop.Shard.Plan() is [var late])
        {
            Assert.Equal(ErasedAnswers.Answered, late.Item.AfterErasure);
            _shop.Shard.End(late, AttemptResult.Dead("It has no handler."));
        }

        while (!_shop.Tables.DroppedCollections.IsEmpty)
        {
            _shop.Shard.Wait(1);
        }

        Assert.Equal(Texts.Length, _shop.Shard.Queue(OwedQueues.Messages).Dead);
        Assert.False(_shop.Tables.Scan(EntityTable.Items).MoveNext());
    }

    [Fact]
    public async Task A_fan_out_goes_on_after_its_dead_letter_is_dropped()
    {
        _shop.GivesUp = StepSignal.Next;
        await _shop.PublishAsync(new Publish("listed calls"), "a", "b");
        _shop.GivesUp = null;

        _shop.Shard.ChangeDead(DeadLetterAction.Drop);
        await _shop.AnswerAllAsync();

        Assert.Equal("Done: A, B", _shop.Summary);
    }

    [Fact]
    public async Task A_child_that_is_not_registered_is_a_mistake_of_the_step()
    {
        _shop.Deploy(typeof(Book), hasSheets: false);

        Exception fault = await Assert.ThrowsAsync<InvalidOperationException>(() => _shop.AskAsync(new Publish("children")));

        Assert.Contains("AddEntity<Sheet>", fault.Message, StringComparison.Ordinal);
    }

    /// <summary>The first item stays unanswered, and holds back the others.</summary>
    private async Task HoldAnswersAsync(string way)
    {
        await _shop.PublishAsync(new Publish(way), ["pulp", .. Texts]);
        foreach ((int place, string text) in Texts.Index())
        {
            _shop.End(text, new string('x', LargeReply + place));
            await _shop.DeliverAsync();
        }
    }
}
