using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Erasure;

/// <summary>An erasure keeps the balance, or a failure is listed.</summary>
public sealed class KeptStateTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_erasures_keep_the_anonymous_state_and_only_what_follows_it(bool inTransaction)
    {
        await using DiaryApp app = await StartAsync();
        EntityRef anna = app.Entities.Get<Saver>("anna");
        EntityStates<SaverState> states = app.Entities.States<SaverState>();
        Task watched = states.WaitUntilAsync("anna", state => state is { Name: null, Cents: 510 });
        object[] requests = [new Anonymize(), new Anonymize(), new AddCents(10)];

        await (inTransaction ? TransactAsync(app, requests) : Task.WhenAll(requests.Select(request => anna.AskAsync(request))));

        Assert.Equal((null, 510), await ReadAsync(app));
        await watched;
        Assert.Equal("anonymous", await anna.AskAsync(new ReadNotes()));
        IAsyncEnumerable<string?> history =
            app.Entities.Events<Noted>("saver").HistoryAsync("anna").Select(each => each.IsErasure ? "erased" : each.Value?.Text);
        Assert.Equal(["erased", "anonymous"], await history.ToListAsync());
        Assert.Equal(["anna"], (await states.Where(state => state.Cents == 510).ReadAsync()).Items.Keys);
        await app.Entities.Get<Saver>("namesake").AskAsync(new Join("Anna", 0));
        await app.AdvanceAsync(TimeSpan.FromDays(2));
        Assert.Equal((null, 511), await ReadAsync(app));
    }

    [Fact]
    public async Task The_tester_keeps_the_same_and_no_unknown_member()
    {
        var anna = new EntityTester<Saver, SaverState>("anna") { Json = """{"name":null,"cents":1,"street":"personal"}""" };
        await anna.AskAsync(new Join("personal", 500));

        await anna.AskAsync(new Anonymize());

        Assert.DoesNotContain("personal", anna.Json, StringComparison.Ordinal);
        Assert.Equal(500, anna.State?.Cents);
        Assert.Equal("anonymous", await anna.AskAsync(new ReadNotes()));
        Assert.Equal(["anonymous"], anna.Timers.Keys);
        Assert.Equal([new Noted("anonymous")], anna.Events);
    }

    [Fact]
    public async Task A_process_does_not_wait_for_a_timer_that_its_erasure_has_removed()
    {
        var loan = new EntityTester<Loan, LoanState>("1");
        await loan.AskAsync(new Join("", 0));

        await loan.AskAsync(new Anonymize());

        Assert.True(loan.State is { Cents: 5, HasEnded: true, OverdueAt: null });
    }

    [Fact]
    public async Task A_second_erasure_waits_for_the_message_of_the_first()
    {
        await using DiaryApp app = await StartAsync();

        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => app.Entities.Get<Saver>("anna").AskAsync(new AnonymizeByMessage())));

        await app.WaitAsync();
        Assert.Equal((null, 500), await ReadAsync(app));
    }

    [Fact]
    public async Task A_second_erasure_that_cannot_wait_lists_the_message_of_the_first()
    {
        await using DiaryApp app = await StartAsync();

        await TransactAsync(app, new AnonymizeByMessage(), new Vanish());

        Assert.Equal(nameof(SetCents), await ReadGivenUpAsync(app));
    }

    [Fact]
    public async Task A_late_answer_leaves_a_kept_state_alone_and_is_listed()
    {
        await using DiaryApp app = await StartAsync();

        await TransactAsync(app, new PayOut(), new Anonymize());

        Assert.Contains(nameof(ReadNotes), await ReadGivenUpAsync(app), StringComparison.Ordinal);
        Assert.Equal((null, 500), await ReadAsync(app));
        Assert.Equal((null, 7), await ReadAsync(app, "bank"));
    }

    [Fact]
    public async Task An_earlier_message_leaves_a_kept_state_alone_and_is_listed()
    {
        await using DiaryApp app = await StartAsync();
        await app.Entities.Get<Saver>("ben").AskAsync(new Invite("anna", app.Time.GetUtcNow().AddHours(1)));
        await app.AdvanceAsync(TimeSpan.FromMinutes(1), allowFailures: true);

        await app.Entities.Get<Saver>("anna").AskAsync(new Anonymize());
        app.Time.Advance(TimeSpan.FromHours(2));

        Assert.Equal(nameof(Invite), await ReadGivenUpAsync(app));
        Assert.Equal((null, 500), await ReadAsync(app));
    }

    [Fact]
    public async Task A_job_does_not_bring_back_a_receiver_that_is_erased_between_its_choice_and_its_message()
    {
        await using DiaryApp app = await StartAsync();

        await app.Entities.TransactAsync(async transaction =>
        {
            await transaction.Get<BonusRun>("1").AskAsync(new StartJob<AddCents>(new(5)));
            await transaction.Get<Saver>("anna").AskAsync(new Vanish());
        });

        Assert.Equal(nameof(AddCents), await ReadGivenUpAsync(app));
        Assert.Null(await app.Entities.States<SaverState>().GetAsync("anna"));
    }

    private static async Task<DiaryApp> StartAsync()
    {
        DiaryApp app = await DiaryApp.StartWithAsync(
            services => services.UseActorPhysicsInMemory(new FakeTimeProvider()),
            more: physics => physics.AddEntity<Saver>("saver").AddEntity<BonusRun>("bonus"));
        await app.Entities.Get<Saver>("anna").AskAsync(new Join("Anna", 500));
        return app;
    }

    private static Task TransactAsync(DiaryApp app, params object[] requests) => app.Entities.TransactAsync(async transaction =>
    {
        foreach (object request in requests)
        {
            await transaction.Get<Saver>("anna").AskAsync(request);
        }
    });

    private static async Task<(string? Name, long Cents)> ReadAsync(DiaryApp app, string id = "anna")
    {
        SaverState? state = await app.Entities.States<SaverState>().GetAsync(id);
        Assert.NotNull(state);
        return (state.Name, state.Cents);
    }

    private static async Task<string> ReadGivenUpAsync(DiaryApp app)
    {
        await app.WaitAsync(allowFailures: true);
        FailingWork failure = Assert.Single((await app.Entities.ReadFailuresAsync("saver")).Items);
        Assert.Equal(("anna", true), (failure.Id, failure.IsGivenUp));
        return failure.Request;
    }
}
