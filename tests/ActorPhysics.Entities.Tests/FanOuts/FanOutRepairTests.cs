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
        Action putBack = _shop.Export("book/a");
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

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_child_that_is_put_back_tells_its_end_again_at_once(bool withParent)
    {
        await _shop.PublishAsync(new Publish("children", Days: 30), "a");
        string child = _shop.Calls[0].Call.Key.ToStringUtf8();
        Action putBack = _shop.Export(withParent ? [child, "book/a"] : [child]);
        await _shop.AnswerAllAsync();

        putBack();
        await _shop.AnswerAllAsync();

        Assert.Equal("Done: A", _shop.Summary);
        Assert.Empty(_shop.DeadLetters);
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
