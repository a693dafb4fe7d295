using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.FanOuts;

public sealed class FanOutTests
{
    private const ulong DayMs = 86_400_000;

    private readonly Printery _shop = new();

    public static TheoryData<string> Ways => ["calls", "listed calls", "children", "listed children"];

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Answers_come_in_the_order_of_the_requests_and_only_some_run_at_once(string way)
    {
        using (RequestValues.Set("tenant", "acme"))
        {
            await _shop.PublishAsync(new Publish(way), "a", "bad", "c", "c");
        }

        Assert.Equal(2, _shop.Running.Count);
        await _shop.AnswerAsync("bad");
        Assert.Equal(2, _shop.Running.Count);
        await _shop.AnswerAsync("c", "c", "a");

        Assert.Equal("Done: A, failed, C, C", _shop.Summary);
        Assert.Equal(4, _shop.Calls.DistinctBy(call => call.Id).Count());
        Assert.All(_shop.Calls.Concat(_shop.Mail), call => Assert.Equal("acme", call.Call.Message.Context.Values.Single().Value));
        AssertNothingIsLeft();
    }

    [Fact]
    public async Task A_failure_is_in_doubt_if_the_call_of_the_child_was()
    {
        await _shop.PublishAsync(new Publish("children"), "garbled", "bad");

        await _shop.AnswerAllAsync();

        Assert.Equal("Done: doubt, failed", _shop.Summary);
    }

    [Fact]
    public async Task Further_children_run_while_the_last_results_are_handed_on()
    {
        await _shop.PublishAsync(new Publish("listed children", AtOnce: 4), "a", "b", "c", "d", "e");

        Array.ForEach(["a", "b", "c", "d"], text => _shop.End(text));
        await _shop.DeliverAsync();

        Assert.True(Assert.Single(_shop.Running).Item.Number < _shop.Mail.Single(mail => Printery.TextOf(mail) == "kept 4").Number);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_wait_for_nothing_ends(string way)
    {
        await _shop.PublishAsync(new Publish(way));

        Assert.Equal("Done: ", _shop.Summary);
        AssertNothingIsLeft();
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Keys_and_children_are_the_same_after_a_restore_in_whichever_order_the_answers_come(string way)
    {
        await _shop.AskAsync(new AddPages("a", "b", "c", "d", "e"));
        _shop.Send(new Publish(way));
        var early = new Printery(_shop.Shard.Restore(incarnation: 8));
        await _shop.DeliverAsync();
        var midway = new Printery(_shop.Shard.Restore(incarnation: 9));

        await _shop.AnswerAllAsync();
        await early.AnswerAllAsync(newestFirst: true);
        await midway.AnswerAllAsync(newestFirst: true);

        Assert.Equal(BooksOf(_shop), BooksOf(early));
        Assert.Equal(BooksOf(_shop), BooksOf(midway));
        Assert.Distinct(_shop.Calls.Concat(_shop.Mail).Select(call => call.Id.ToBase64()), StringComparer.Ordinal);
    }

    [Fact]
    public async Task Requests_with_subjects_keep_their_keys_at_other_places()
    {
        var twin = new Printery();
        await _shop.PublishAsync(new Publish("subjects"), "a", "b", "c", "b");
        await twin.PublishAsync(new Publish("subjects"), "b", "b", "d", "a");
        await _shop.AnswerAllAsync();
        await twin.AnswerAllAsync();

        Assert.Equal(5, BooksOf(_shop).Union(BooksOf(twin), StringComparer.Ordinal).Count());
        Assert.Equal(5, _shop.Calls.Concat(twin.Calls).DistinctBy(call => call.Id).Count());
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_failure_can_end_the_wait_with_the_answers_so_far(string way)
    {
        await _shop.PublishAsync(new Publish(way, Stops: true), "a", "b", "bad", "d");
        await _shop.AnswerAsync("b", "bad", "a");

        Assert.Equal(("Done: B, failed, late A", 3), (_shop.Summary, _shop.Calls.Count));
        AssertNothingIsLeft();
    }

    [Theory]
    [InlineData("calls")]
    [InlineData("listed calls")]
    public async Task An_unreadable_reply_is_such_a_failure(string way)
    {
        await _shop.PublishAsync(new Publish(way, Stops: true), "a", "garbled");
        await _shop.AnswerAsync("garbled");

        Assert.Equal("Done: doubt", _shop.Summary);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Leaving_the_step_hands_on_the_held_answers_and_can_cancel_the_rest(string way)
    {
        await _shop.PublishAsync(new Publish(way, Cancels: true), "a", "b", "c", "d");
        await _shop.AnswerAsync("b");
        await _shop.AskAsync(new Act("move"));
        await _shop.DeliverAsync();
        await _shop.BreakOffAsync();

        Assert.Equal(["late B", "late cancelled", "late cancelled"], _shop.Book.Seen.Order(StringComparer.Ordinal), StringComparer.Ordinal);
        Assert.Equal(3, _shop.Calls.Count);
        AssertNothingIsLeft();
    }

    [Theory]
    [InlineData(true, "Withdrawn: late cancelled")]
    [InlineData(false, "Withdrawn: ")]
    public async Task A_single_call_is_cancelled_by_choice(bool cancels, string summary)
    {
        await _shop.PublishAsync(new Publish("call", Cancels: cancels), "a");
        await _shop.AskAsync(new Act("withdraw"));
        await _shop.BreakOffAsync();

        Assert.Equal(summary, _shop.Summary);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_second_visit_gets_no_answer_of_the_first(string way)
    {
        await _shop.PublishAsync(new Publish(way), "a");
        _shop.Send(new Publish(way));
        await _shop.DeliverAsync();
        await _shop.AnswerAsync("a");
        Assert.Equal("Work: late A", _shop.Summary);

        await _shop.AnswerAsync("a");
        Assert.Equal("Done: late A, A", _shop.Summary);
        Assert.NotEqual(_shop.Calls[0].Id, _shop.Calls[1].Id);
    }

    [Theory]
    [InlineData("a bad day", false, "Done: A, failed")]
    [InlineData("a bad withdraw", false, "Done: A, failed")]
    [InlineData("a day bad", false, "Lapsed: late A, late failed")]
    [InlineData("a withdraw bad", false, "Withdrawn: late A, late failed")]
    [InlineData("bad day", true, "Done: failed")]
    [InlineData("a day", true, "Lapsed: late A")]
    public async Task The_wait_that_ends_first_counts_although_nothing_is_delivered(string events, bool stops, string summary)
    {
        await _shop.PublishAsync(new Publish("calls", Stops: stops), "a", "bad");
        foreach (string next in events.Split(' '))
        {
            _shop.Shard.Wait(next == "day" ? DayMs : 1);
            await (next == "withdraw" ? _shop.AskAsync(new Act(next)) : Task.CompletedTask);
            if (next is "a" or "bad")
            {
                _shop.End(next);
            }
        }

        await _shop.DeliverAsync();

        Assert.Equal(summary, _shop.Summary);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_wait_that_has_ended_outlasts_a_build_without_its_step(string way)
    {
        await _shop.PublishAsync(new Publish(way), "a", "b");
        _shop.Deploy(typeof(EarlierBook));
        await _shop.AnswerAllAsync();
        _shop.Shard.Wait(DayMs);
        await _shop.DeliverAsync();
        Assert.Equal("Work: ", _shop.Summary);

        _shop.Deploy(typeof(Book));
        await _shop.AskAsync(new Act("withdraw"));
        await _shop.DeliverAsync();
        Assert.Equal("Done: A, B", _shop.Summary);
    }

    [Fact]
    public async Task The_list_can_only_grow_during_the_wait()
    {
        await _shop.PublishAsync(new Publish("listed calls"), "a", "b", "c");
        await Assert.ThrowsAsync<RefusedException>(() => _shop.AskAsync(new Act("clear")));
        await Assert.ThrowsAsync<RefusedException>(() => _shop.AskAsync(new Act("set")));
        await _shop.AskAsync(new AddPages("d"));
        await _shop.AnswerAllAsync();
        await _shop.AskAsync(new Act("clear"));

        Assert.Equal("Done: A, B, C", _shop.Summary);
    }

    [Theory]
    [InlineData("refuse", "failed")]
    [InlineData("end", "failed")]
    [InlineData("quick", "QUICK")]
    [InlineData("delete", "doubt")]
    [InlineData("erase", "doubt")]
    [InlineData("expire", "doubt")]
    public async Task The_parent_hears_of_any_end_of_its_child(string text, string seen)
    {
        await _shop.PublishAsync(new Publish("children"), text);

        Assert.Equal($"Done: {seen}", _shop.Summary);
    }

    [Fact]
    public async Task A_probe_finds_a_child_that_has_vanished_and_leaves_a_running_one_alone()
    {
        await _shop.PublishAsync(new Publish("children"), "a", "b");
        _shop.Shard.Wait(60_000);
        await _shop.DeliverAsync();
        _shop.Shard.Commit(_shop.Calls.Single(call => Printery.TextOf(call) == "a").Call.Key.ToStringUtf8(), new Outcome { Deleted = true });
        _shop.Shard.Wait(60_000);
        await _shop.DeliverAsync();
        await _shop.AnswerAsync("b");

        Assert.Equal("Done: doubt, B", _shop.Summary);
    }

    [Fact]
    public async Task A_child_that_runs_or_has_ended_refuses_another_start()
    {
        await _shop.PublishAsync(new Publish("named child"), "a");
        await _shop.PublishAsync(new Publish("named child"), "b");
        await _shop.AnswerAsync("a");
        await _shop.PublishAsync(new Publish("named child"), "c");

        Assert.Equal(("Done: failed, late A, failed", 1), (_shop.Summary, _shop.Calls.Count));
    }

    [Theory]
    [InlineData("move")]
    [InlineData("delete")]
    [InlineData("erase")]
    [InlineData("expire")]
    public async Task A_cancellation_reaches_the_call_of_a_grandchild_and_each_child_compensates(string how)
    {
        await _shop.PublishAsync(new Publish("children", Cancels: true), "nested");
        await _shop.AskAsync(new Act(how));
        await _shop.DeliverAsync();
        await _shop.BreakOffAsync();

        Assert.Equal(["undo", "undo"], _shop.Mail.Select(Printery.TextOf), StringComparer.Ordinal);
        Assert.Equal(how == "move", _shop.Tables.RowOf(Printery.BookKey.Span).Version != 0);
        AssertNothingIsLeft();
    }

    [Fact]
    public async Task A_deletion_drops_no_result_in_silence()
    {
        await _shop.PublishAsync(new Publish("children"), "a", "b");
        await _shop.AnswerAsync("b");
        await _shop.AskAsync(new Act("delete"));
        await _shop.AnswerAsync("a");

        Assert.Equal((": late B", "$step-ended"), (_shop.Summary, Assert.Single(_shop.DeadLetters)));
    }

    [Theory]
    [Trait(TestLevel.Name, TestLevel.Full)]
    [InlineData("listed calls")]
    [InlineData("listed children")]
    public async Task Ten_thousand_items_need_only_small_commits(string way)
    {
        string[] texts = [.. Enumerable.Range(0, 10_000).Select(number => $"{number}")];
        foreach (string[] batch in texts.Chunk(1000))
        {
            await _shop.AskAsync(new AddPages(batch));
        }

        _shop.LargestCommitBytes = 0;
        _shop.Send(new Publish(way, AtOnce: 8));
        await _shop.AnswerAllAsync(newestFirst: true);

        CollectionRow prints = _shop.Tables.RowOf(Printery.BookKey.Span).Collections.Single(each => each.Name == "prints");
        IEnumerable<string> kept = ItemRows.ReadAll(_shop.Tables, Printery.BookKey, prints).Select(item => item.Value.ToStringUtf8().Split('"')[1]);
        Assert.Equal(texts, kept, StringComparer.Ordinal);
        Assert.InRange(_shop.LargestCommitBytes, 1, 8192);
        AssertNothingIsLeft();
    }

    private static string[] BooksOf(Printery shop) =>
    [
        .. shop.Calls.Concat(shop.Mail)
            .Select(call => $"{Printery.TextOf(call)} {call.Call.Key.ToStringUtf8()} {call.Id.ToBase64()}")
            .Order(StringComparer.Ordinal),
    ];

    private void AssertNothingIsLeft()
    {
        Assert.Empty(_shop.DeadLetters);
        Assert.DoesNotContain(OwedListing.ReadAll(_shop.Tables), item => item.Queue != "mail");
        Assert.DoesNotContain(_shop.Tables.RowOf(Printery.BookKey.Span).Collections, each => each.Name is StepItems.Main or StepItems.Requests);
    }
}
