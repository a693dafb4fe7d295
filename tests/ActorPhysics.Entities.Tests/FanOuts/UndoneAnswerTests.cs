using ActorPhysics.Core.Outbox;

namespace ActorPhysics.Entities.Tests.FanOuts;

/// <summary>A process is put back while a call of a later step is under way. A handler for late answers would refund what the step pays.</summary>
public sealed class UndoneAnswerTests
{
    private readonly Printery _shop = new();

    [Theory]
    [InlineData("later call")]
    [InlineData("calls in turn")]
    public async Task An_answer_that_comes_before_its_step_is_repeated_is_not_late(string way)
    {
        Action putBack = await CallAfterExportAsync(way);
        putBack();

        await WithoutTimersAsync(() => _shop.AnswerAsync("a"));
        await FinishAsync();

        Assert.Equal("Done: A", _shop.Summary);
    }

    [Theory]
    [InlineData("later call", false)]
    [InlineData("later call", true)]
    [InlineData("calls in turn", false)]
    [InlineData("calls in turn", true)]
    public async Task An_answer_that_was_queued_at_the_put_back_is_not_handled_beside_its_repeat(string way, bool isFirst)
    {
        Action putBack = await CallAfterExportAsync(way);
        _shop.End("a", "UNDONE");
        putBack();

        await (isFirst ? WithoutTimersAsync(_shop.DeliverAsync) : Task.CompletedTask);
        await FinishAsync();

        Assert.Equal("Done: A", _shop.Summary);
    }

    [Fact]
    public async Task A_dead_answer_of_the_undone_step_is_not_requeued()
    {
        Action putBack = await CallAfterExportAsync("later call");
        _shop.GivesUp = _shop.Calls[0].Call.Message.Name;
        await _shop.AnswerAllAsync();
        _shop.GivesUp = null;
        putBack();
        await FinishAsync();

        Assert.Equal(1, _shop.Shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        await _shop.DeliverAsync();

        Assert.Equal("Done: A", _shop.Summary);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_put_back_that_is_taken_back_gets_the_answer(bool isQueued)
    {
        Action putBack = await CallAfterExportAsync("later call");
        Action takeBack = _shop.Export(withTimers: true, withRequests: true);
        _shop.Shard.Wait(1000);
        if (isQueued)
        {
            _shop.End("a");
        }

        putBack();
        takeBack();
        await FinishAsync();

        Assert.Equal(("Done: A", isQueued ? 2 : 1), (_shop.Summary, _shop.Calls.Count));
    }

    [Fact]
    public async Task A_queued_answer_for_which_the_backup_waits_reaches_its_step()
    {
        await CallAfterExportAsync("later call");
        Action putBack = _shop.Export(withTimers: true, withRequests: true);
        _shop.Shard.Wait(1000);
        _shop.End("a");

        putBack();
        await FinishAsync();

        Assert.Equal(("Done: A", 1), (_shop.Summary, _shop.Calls.Count));
    }

    private async Task<Action> CallAfterExportAsync(string way)
    {
        await _shop.PublishAsync(new Publish(way, Days: 30), "a");
        Action putBack = _shop.Export(withTimers: true);
        _shop.Shard.Wait(3_600_000);
        await _shop.DeliverAsync();
        _shop.Shard.Wait(1000);
        return putBack;
    }

    private async Task WithoutTimersAsync(Func<Task> run)
    {
        PausedQueues usual = _shop.Shard.Paused;
        _shop.Shard.Paused = usual.With(OwedQueues.Timers, isPaused: true);
        await run();
        _shop.Shard.Paused = usual;
    }

    private async Task FinishAsync()
    {
        for (int hour = 0; hour < 2; hour++)
        {
            _shop.Shard.Wait(3_600_000);
            await _shop.AnswerAllAsync();
        }

        Assert.Empty(_shop.DeadLetters);
        Assert.Equal(0, _shop.Shard.Queue(OwedQueues.Messages).Pending);
    }
}
