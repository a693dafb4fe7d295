using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Processes;

/// <summary>One wait of a step ends and cannot be handled, and then the others end.</summary>
public sealed class WaitOrderTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly Outages _outages = new() { Names = ["first", "second"] };

    [Theory]
    [InlineData("Rated", false, false)]
    [InlineData("Rated", true, false)]
    [InlineData("Rated", true, true)]
    [InlineData("Lapsed", false, true)]
    [InlineData("Lapsed", true, false)]
    public async Task A_step_that_throws_is_not_overtaken(string step, bool isGivenUp, bool inTransaction)
    {
        await using DiaryApp app = await OpenAsync(attempts: isGivenUp ? 1 : 50);
        await (step == "Rated" ? PassAsync(app, Minute, step, "second") : PassAsync(app, Day, step, "first", "second"));
        Assert.Equal(isGivenUp, (await app.Entities.ReadFailuresAsync("offer")).Items.Any(each => each.IsGivenUp));

        await (inTransaction ? app.Entities.TransactAsync(each => each.Get<Offer>("a").AskAsync(new Withdraw())) : AskAsync(app, new Withdraw()));
        await PassAsync(app, Minute, step);
        await PassAsync(app, Day, step);
        Assert.Equal("Open", (await StateAsync(app)).Step);

        _outages.Names = [];
        await (await OutboxAsync(app)).RequeueMatchingAsync(DeadLetterFilter.All);
        await PassAsync(app, Minute);
        await PassAsync(app, Minute);
        OfferState end = await StateAsync(app);
        Assert.Equal((step, true), (end.Step, end.IsWithdrawn));
        Assert.Equal(step == "Rated" ? [step] : [step, step], end.LateIn);
    }

    [Fact]
    public async Task A_delay_that_ends_in_a_paused_queue_is_not_overtaken_by_an_answer()
    {
        await using DiaryApp app = await OpenAsync();
        OutboxClient outbox = await OutboxAsync(app);
        await outbox.PauseAsync(OwedQueues.Timers);
        await PassAsync(app, Day + Minute);

        await outbox.ResumeAsync(OwedQueues.Timers);
        await PassAsync(app, Minute);

        Assert.Equal("Lapsed", (await StateAsync(app)).Step);
    }

    [Theory]
    [InlineData("", "Lapsed")]
    [InlineData("urgent", "Rated")]
    public async Task After_an_outage_the_earlier_of_a_deadline_and_a_delay_counts(string kind, string end)
    {
        await using DiaryApp app = await OpenAsync(kind);

        await PassAsync(app, 2 * Day);

        Assert.Equal(end, (await StateAsync(app)).Step);
    }

    [Theory]
    [InlineData("Rated")]
    [InlineData("Lapsed")]
    public async Task A_step_whose_message_nobody_handles_is_given_up_and_no_longer_counts_once_it_is_dropped(string step)
    {
        await using DiaryApp app = await OpenAsync("misdirected", attempts: 1);
        await (step == "Rated" ? PassAsync(app, Minute, "second") : PassAsync(app, Day, "first", "second"));
        FailingWork dead = Assert.Single((await app.Entities.ReadFailuresAsync("offer")).Items, each => each.IsGivenUp);
        Assert.Contains("no handler", dead.Reason, StringComparison.Ordinal);

        await (await OutboxAsync(app)).DropMatchingAsync(DeadLetterFilter.All);
        await AskAsync(app, new Withdraw());

        Assert.Equal("Withdrawn", (await StateAsync(app)).Step);
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("erase")]
    [InlineData("expire")]
    public async Task A_caller_waits_for_a_process_that_has_yet_to_begin_but_not_for_one_that_is_gone(string how)
    {
        await using DiaryApp app = await OpenAsync();
        Task<OfferState> future = app.Entities.States<OfferState>().WaitForEndAsync("b");
        await AskAsync(app, new RemoveOffer(how));
        await app.WaitAsync(allowFailures: true);

        await Assert.ThrowsAsync<RefusedException>(() => app.Entities.States<OfferState>().WaitForEndAsync("a").WaitAsync(Eventually.Patience));

        await app.Entities.Get<Offer>("b").AskAsync(new OpenOffer());
        await app.Entities.Get<Offer>("b").AskAsync(new Withdraw());
        Assert.Equal("Withdrawn", (await future.WaitAsync(Eventually.Patience)).Step);
    }

    private static Task AskAsync(DiaryApp app, object request) => app.Entities.Get<Offer>("a").AskAsync(request);

    private static async Task<OfferState> StateAsync(DiaryApp app) => (await app.Entities.States<OfferState>().GetAsync("a"))!;

    private static async Task<OutboxClient> OutboxAsync(DiaryApp app) =>
        new(app.Entities.Caller.Client, (await app.Entities.Caller.MapAsync(Eventually.Patience, CancellationToken.None)).Find("offer/a"u8).Group);

    private async Task PassAsync(DiaryApp app, TimeSpan time, params string[] broken)
    {
        _outages.Names = broken;
        await app.AdvanceAsync(time, allowFailures: true);
    }

    private async Task<DiaryApp> OpenAsync(string kind = "", int attempts = 50)
    {
        DiaryApp app = await DiaryApp.StartWithAsync(
            services => services.UseActorPhysicsInMemory(new FakeTimeProvider()).AddSingleton(_outages),
            more: physics => physics.AddEntity<Offer>("offer").ConfigureEffects((effects, _) => effects
                .AddService<Rate, string>("first", (rate, _, _) => Task.FromResult(_outages.Pass(rate.Agency)))
                .AddService<Rate, string>("second", (rate, _, _) => Task.FromResult(_outages.Pass(rate.Agency)))
                .SetPolicy(OwedQueues.Timers, new() { MaxAttempts = attempts })
                .SetPolicy(OwedQueues.Messages, new() { MaxAttempts = attempts })));
        await AskAsync(app, new OpenOffer(kind));
        await app.WaitAsync(allowFailures: true);
        return app;
    }
}
