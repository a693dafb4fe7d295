using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.FanOuts;

public sealed class GoneChildTests
{
    private const ulong DayMs = 24 * 3_600_000;

    private readonly Printery _shop = new();

    [Fact]
    public async Task The_news_that_it_is_gone_does_not_overtake_a_result_that_goes_round_again()
    {
        await _shop.PublishAsync(new Publish("children in turn", Days: 30), "a");
        _shop.Shard.Wait(DayMs);
        await _shop.DeliverAsync();
        string child = new EntityDetails().WithLinks(_shop.Tables, Printery.BookKey).Children.Single().ToStringUtf8();
        Action putBack = _shop.Export(withTimers: true);
        putBack();
        _shop.Delays = message => message.Name == StepSignal.Ended && StepSignal.In(message).PutBacks > 0;
        await _shop.AnswerAsync("a");
        Assert.Single(_shop.Delayed);

        _shop.Shard.Commit(child, new Outcome { Deleted = true });
        putBack();
        await _shop.DeliverAsync();

        // The parent probes the child.
        _shop.Shard.Wait(DayMs);
        await _shop.DeliverAsync();
        Assert.Contains(OwedListing.ReadAll(_shop.Tables), item => item.Call.Message.Answer is { } end && ChildRole.IsGone(end));
        _shop.Delays = _ => false;
        await _shop.DeliverAsync();

        Assert.Equal("Done: A", _shop.Summary);
        Assert.Empty(_shop.DeadLetters);
    }
}
