using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;

namespace ActorPhysics.Entities.Tests.FanOuts;

/// <summary>After a put-back, a request without a subject comes to the place that another one had.</summary>
public sealed class ShiftedPlaceTests
{
    private readonly Printery _shop = new();
    private readonly List<string> _letters = [];

    [Theory]
    [InlineData("children in turn", false, 1)]
    [InlineData("children in turn", true, 1)]
    [InlineData("children in turn", true, 3)]
    [InlineData("calls in turn", false, 1)]
    [InlineData("calls in turn", true, 1)]
    [InlineData("calls in turn", true, 3)]
    public async Task A_request_in_a_later_place_is_held_and_gets_a_key_of_its_own(string way, bool isStamped, int putBacks)
    {
        Action putBack = await BeginAsync(way, isStamped, before: "skip a turn", after: "skip no turn");

        for (int time = 0; time < putBacks; time++)
        {
            await RepeatAsync(putBack);

            Assert.Equal(("Done: A, B", 2), (_shop.Summary, _letters.Count));
            Assert.Equal("a b a b", string.Join(' ', _shop.Calls.DistinctBy(call => call.Id).Select(Printery.TextOf)));
            Assert.All(_shop.Calls.GroupBy(call => call.Id), calls => Assert.Single(calls.DistinctBy(Printery.TextOf)));
        }
    }

    [Theory]
    [InlineData("children in turn")]
    [InlineData("calls in turn")]
    public async Task A_request_in_an_earlier_place_is_held_and_gets_a_key_of_its_own(string way)
    {
        await RepeatAsync(await BeginAsync(way, isStamped: false, before: "omit", after: "omit none"));

        Assert.Equal(("Done: B", 1), (_shop.Summary, _letters.Count));
        Assert.Equal("a b b", string.Join(' ', _shop.Calls.DistinctBy(call => call.Id).Select(Printery.TextOf)));
    }

    [Fact]
    public async Task The_letter_names_the_key_of_the_undone_call_with_the_same_content()
    {
        await RepeatAsync(await BeginAsync("calls in turn", isStamped: false, before: "omit", after: "omit none"));

        Assert.Contains($"with the key {EffectIds.Decode(_shop.Calls[1].Id)} ", Assert.Single(_letters));
    }

    [Theory]
    [InlineData("children in turn")]
    [InlineData("calls in turn")]
    public async Task A_request_that_only_holds_another_time_keeps_its_key(string way)
    {
        Action putBack = await BeginAsync(way, isStamped: true, before: "skip no turn", after: "skip no turn");

        // This one is cut short, so the first request is recorded after the second.
        putBack();
        _shop.Delays = message => message.Answer is not null;
        await PassAnHourAsync();
        Assert.Empty(_shop.Book.Seen);
        Assert.NotEmpty(_shop.Delayed);
        _shop.Delays = _ => false;
        await RepeatAsync(putBack);

        Assert.Equal(("Done: A, B", 0), (_shop.Summary, _letters.Count));
        Assert.Equal("a b", string.Join(' ', _shop.Calls.DistinctBy(call => call.Id).Select(Printery.TextOf)));
    }

    /// <summary>Runs the first history, which has an act before the export and one after it.</summary>
    private async Task<Action> BeginAsync(string way, bool isStamped, string before, string after)
    {
        await _shop.PublishAsync(new Publish(way, Days: 30), "a", "b");
        await _shop.AskAsync(new Act(isStamped ? "stamp" : before));
        await _shop.AskAsync(new Act(before));
        Action putBack = _shop.Export(withTimers: true);
        await _shop.AskAsync(new Act(after));
        await PassAnHourAsync();
        Assert.Equal("Done: A, B", _shop.Summary);
        _shop.Shard.Wait(1000);
        return putBack;
    }

    private async Task RepeatAsync(Action putBack)
    {
        _shop.Shard.Wait(1000);
        _letters.Clear();
        putBack();
        for (int hour = 0; hour < 6; hour++)
        {
            await PassAnHourAsync();
            _letters.AddRange(_shop.Shard.Machine.ReadDead().Where(letter => letter.Effect.Destination != "mail").Select(letter => letter.Reason));
            _shop.Shard.ChangeDead(DeadLetterAction.ForceRequeue);
        }
    }

    private Task PassAnHourAsync()
    {
        _shop.Shard.Wait(3_600_000);
        return _shop.AnswerAllAsync();
    }
}
