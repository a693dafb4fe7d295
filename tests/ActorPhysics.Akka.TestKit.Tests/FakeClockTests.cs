using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class FakeClockTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly DateTimeOffset Start = new FakeTimeProvider().GetUtcNow();

    [Theory]
    [InlineData(1)]
    [InlineData(800)]
    public async Task A_timer_fires_exactly_when_the_clock_reaches_it(int days)
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        await app["anna"].AskAsync(new Note("now"));
        await app["anna"].AskAsync(new Remind(days * Day, "later"));

        await app.AdvanceAsync((days * Day) - Tick);
        Assert.Equal([new Entry("now", Start)], await app.EntriesAsync("anna"));

        await app.AdvanceAsync(Tick);
        Assert.Equal([new Entry("now", Start), new Entry("later", Start + (days * Day))], await app.EntriesAsync("anna"));
    }

    [Fact]
    public async Task A_timer_fires_also_if_nobody_waits_for_it()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        await app["anna"].AskAsync(new Remind(Day, "later"));

        app.Time.Advance(Day);

        await Eventually.HoldsAsync(async () => await app.TextAsync("anna") == "later");
    }

    [Fact]
    public async Task Repeating_timers_fire_at_each_step_and_once_for_a_jump()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        await app["anna"].AskAsync(new Remind(Day, "daily", Period: Day));
        await app["ben"].AskAsync(new RemindByCalendar("0 0 * * *", "midnight"));

        await app.AdvanceAsync(Day);
        await app.AdvanceAsync(Day);
        await app.AdvanceAsync(90 * Day);

        DateTimeOffset[] expected = [Start + Day, Start + (2 * Day), Start + (92 * Day)];
        Assert.Equal(expected, (await app.EntriesAsync("anna")).Select(entry => entry.At));
        Assert.Equal(expected, (await app.EntriesAsync("ben")).Select(entry => entry.At));
    }

    [Fact]
    public async Task An_entity_expires_by_the_clock()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        await app["anna"].AskAsync(new Note("here"));
        await app["anna"].AskAsync(new Expire(60 * Day));

        await app.AdvanceAsync((60 * Day) - Tick);
        Assert.Equal("here", await app.TextAsync("anna"));

        await app.AdvanceAsync(Tick);
        Assert.Null(await app.Entities.States<DiaryState>().GetAsync("anna"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_idempotency_key_lasts_exactly_as_long_as_a_node_promises(bool inTransaction)
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        foreach (Note note in (Note[])[new("same"), new("same"), new("other")])
        {
            await SendAsync(note);
            app.Time.Advance(Day);
            await SendAsync(note);
            app.Time.Advance(Tick);
        }

        Assert.Equal([Start, Start + Day + Tick, Start + (2 * (Day + Tick))], (await app.EntriesAsync("anna")).Select(entry => entry.At));

        Task SendAsync(Note note) => inTransaction
            ? app.Entities.TransactAsync("key", note, transaction => transaction.Get<Diary>("anna").AskAsync(note))
            : app["anna"].AskAsync(note, "key");
    }

    [Fact]
    public async Task A_call_is_retried_when_the_clock_has_passed_its_backoff()
    {
        int attempts = 0;
        await using DiaryApp app = await DiaryApp.StartAsync(_ => ++attempts == 1 ? throw new IOException("down") : Task.FromResult("receipt"));
        await app["anna"].AskAsync(new Pay());
        Assert.IsType<IOException>(Assert.Single(await app.WaitAsync(allowFailures: true)).Exception);

        await app.AdvanceAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(1, attempts);

        await app.AdvanceAsync(TimeSpan.FromMinutes(9));
        Assert.Equal("receipt", await app.TextAsync("anna"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(90)]
    public async Task A_failed_message_is_retried_also_after_a_jump_of_months(int daysBefore)
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        string[] receivers = ["ben", "carl", "dora", "emil", "fay"];
        app.Time.Advance(daysBefore * Day);
        app.Risk.Run = () => throw new IOException("down");
        await Task.WhenAll(receivers.Select(receiver => app["anna"].AskAsync(new SendRisky(receiver))));
        Assert.Equal(receivers.Length, (await app.WaitAsync(allowFailures: true)).Count);

        app.Time.Advance(90 * Day);
        await Task.WhenAll(receivers.Select(receiver => app[receiver].AskAsync(new Note("note"))));
        await app.WaitAsync(allowFailures: true);
        app.Risk.Run = () => Task.CompletedTask;
        await app.AdvanceAsync(90 * Day);

        Assert.All(await Task.WhenAll(receivers.Select(app.TextAsync)), text => Assert.Equal("note, risky", text));
    }

    [Fact]
    public async Task A_deadline_ends_a_call_whose_provider_hangs_but_an_earlier_jump_does_not()
    {
        var called = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using DiaryApp app = await DiaryApp.StartAsync(cancellation =>
        {
            called.SetResult(cancellation);
            return new TaskCompletionSource<string>().Task;
        });
        await app["anna"].AskAsync(new Pay(Deadline: Start + (30 * Day)));
        CancellationToken attempt = await called.Task.WaitAsync(Eventually.Patience);

        app.Time.Advance(29 * Day);
        await app["anna"].AskAsync(new Note("waiting"), cancellation: CancellationToken.None);
        Assert.False(attempt.IsCancellationRequested);

        await app.AdvanceAsync(Day);
        Assert.Equal("waiting, in doubt", await app.TextAsync("anna"));
        Assert.True(attempt.IsCancellationRequested);
    }

    [Fact]
    public async Task A_request_times_out_while_the_clock_stands_still()
    {
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using DiaryApp app = await DiaryApp.StartAsync();
        app.Risk.Run = () => release.Task;

        Task call = app.Entities.WithTimeout(TimeSpan.FromMilliseconds(50)).Get<Diary>("anna").AskAsync(new Risky());

        await Assert.ThrowsAnyAsync<Client.RequestException>(() => call.WaitAsync(Eventually.Patience));
        release.SetResult();
    }

    [Fact]
    public async Task Requests_and_transactions_outlast_jumps()
    {
        await using DiaryApp app = await DiaryApp.StartAsync();
        int jumps = 0;
        app.Risk.Run = () =>
        {
            app.Time.Advance(jumps++ < 2 ? 400 * Day : TimeSpan.Zero);
            return Task.CompletedTask;
        };

        await app["anna"].AskAsync(new Risky());
        for (int round = 0; round < 2; round++)
        {
            await app.Entities.TransactAsync(async transaction =>
            {
                await transaction.Get<Diary>("anna").AskAsync(new Note("note"));
                await transaction.Get<Diary>("ben").AskAsync(new Risky());
                await transaction.Get<Diary>("carl").AskAsync(new Note("note"));
            });
            await app.AdvanceAsync(400 * Day);
        }

        Assert.Equal("risky, note, note", await app.TextAsync("anna"));
        Assert.Equal("risky, risky", await app.TextAsync("ben"));
    }

    [Fact]
    public async Task A_consistent_list_needs_no_time_to_pass_and_moves_no_timer()
    {
        TimeSpan delay = TimeSpan.FromMilliseconds(50);
        await using DiaryApp app = await DiaryApp.StartAsync();
        await app["anna"].AskAsync(new Remind(delay, "later"));

        for (int count = 1; count <= 3; count++)
        {
            await app[$"x{count}"].AskAsync(new Note("note"));
            EntityPage<DiaryState> page = await app.Entities.States<DiaryState>().ListAsync(prefix: "x", asOfOneMoment: true);
            Assert.Equal(Enumerable.Repeat(Start, count), page.Items.Values.Select(state => state.Entries[0].At));
        }

        await app.WaitAsync();
        Assert.Empty(await app.EntriesAsync("anna"));
        await app.AdvanceAsync(delay);
        Assert.Equal([new Entry("later", Start + delay)], await app.EntriesAsync("anna"));
    }

    [Fact]
    public async Task Without_an_argument_the_registered_clock_counts()
    {
        var time = new FakeTimeProvider(Start + Day);
        await using DiaryApp app = await DiaryApp.StartWithAsync(services => services.UseActorPhysicsInMemory().AddSingleton<TimeProvider>(time));

        await app["anna"].AskAsync(new Note("now"));

        Assert.Equal([new Entry("now", Start + Day)], await app.EntriesAsync("anna"));
    }

    [Fact]
    public async Task Without_a_registered_clock_the_system_clock_counts()
    {
        DateTimeOffset before = DateTimeOffset.UtcNow;
        await using DiaryApp app = await DiaryApp.StartWithAsync(services => services.UseActorPhysicsInMemory());

        await app["anna"].AskAsync(new Remind(TimeSpan.Zero, "now"));
        await app.WaitAsync();

        Assert.InRange(Assert.Single(await app.EntriesAsync("anna")).At, before, DateTimeOffset.UtcNow);
    }

    [Fact]
    public async Task A_second_call_changes_the_clock()
    {
        await using DiaryApp app = await DiaryApp.StartAsync(services => services.UseActorPhysicsInMemory(new FakeTimeProvider(Start + Day)));

        await app["anna"].AskAsync(new Note("now"));

        Assert.Equal([new Entry("now", Start + Day)], await app.EntriesAsync("anna"));
    }
}
