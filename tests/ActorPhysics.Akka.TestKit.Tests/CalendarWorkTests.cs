using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>Chains of timers, schedules and jobs on a clock that begins on 1 January 2000.</summary>
public sealed class CalendarWorkTests
{
    [Fact]
    public async Task One_call_passes_50_days_and_stops_at_every_timer_of_a_chain()
    {
        await using DiaryApp app = await StartAsync();
        await app.Entities.Get<Visitor>("a").AskAsync(new Visit(AgainInDays: 1));

        await PassAsync(app, TimeSpan.FromDays(50));

        Assert.Equal([0.0, 1, 3, 7, 15, 31], (await VisitsAsync(app))["a"].Times.Select(time => (time - app.Time.Start).TotalDays));
        Assert.Equal(app.Time.Start.AddDays(50), app.Time.GetUtcNow());
        await Assert.ThrowsAsync<ArgumentException>(() => app.Services.AdvanceTimeAsync(TimeSpan.FromDays(1), new FakeTimeProvider().Advance));
    }

    [Theory]
    [InlineData(true, "02-01 03-01 04-01 05-01")]
    [InlineData(false, "02-01 05-01")]
    public async Task After_an_outage_a_schedule_sends_all_missed_times_or_the_last(bool catchUp, string sent)
    {
        await using DiaryApp app = await StartAsync(physics =>
            physics.AddSchedule<Visitor>("monthly", "0 0 1 * *", "Europe/Berlin", time => ($"{time:MM-dd}", new Visit()), catchUp));

        await PassAsync(app, TimeSpan.FromDays(40));
        await app.AdvanceAsync(TimeSpan.FromDays(90));

        IReadOnlyDictionary<string, VisitorState> visits = await VisitsAsync(app);
        Assert.Equal(sent, string.Join(' ', visits.Keys));
        Assert.Equal(new DateTimeOffset(2000, 1, 31, 23, 0, 0, TimeSpan.Zero), Assert.Single(visits["02-01"].Times));
    }

    [Fact]
    public async Task A_job_keeps_its_rate_and_can_be_stopped()
    {
        await using DiaryApp app = await StartAsync();
        await Task.WhenAll(Enumerable.Range(0, 30).Select(i => app.Entities.Get<Visitor>($"{i}").AskAsync(new Visit())));
        EntityRef job = app.Entities.Get<Tour>("first");
        await Assert.ThrowsAsync<RefusedException>(() => job.AskAsync(new StartJob<Visit>(new(), PerSecond: 0)));

        await job.AskAsync(new StartJob<Visit>(new(), PerSecond: 4));
        await PassAsync(app, TimeSpan.FromSeconds(2.5));
        await job.AskAsync(new StopJob());
        await PassAsync(app, TimeSpan.FromMinutes(1));

        JobState progress = (await app.Entities.States<JobState>().GetAsync("first"))!;
        Assert.Equal((JobStatus.Stopped, 12), (progress.Status, progress.Sent));
        Assert.Equal([4, 4, 4], (await VisitsAsync(app)).Values.SelectMany(each => each.Times.Skip(1)).CountBy(time => time).Select(at => at.Value));
    }

    [Fact]
    public async Task A_job_without_a_tenant_fails_under_a_read_filter_and_its_sender_is_listed_too()
    {
        await using DiaryApp app = await DiaryApp.StartWithAsync(
            services => services.UseActorPhysicsInMemory(new FakeTimeProvider()).AddSingleton<IEntityReadFilter, NoVisitors>(),
            more: physics => physics.AddEntity<Visitor>("visitor").AddEntity<Tour>("tour")
                .AddSchedule<Tour>("daily", "0 0 * * *", "UTC", _ => ("first", new StartJob<Visit>(new()))));
        await app.Entities.Get<Visitor>("a").AskAsync(new Visit());

        await Assert.ThrowsAsync<OwedWorkException>(() => PassAsync(app, TimeSpan.FromDays(1)));

        Assert.Contains("WithoutReadFilters", Assert.Single((await app.Entities.ReadFailuresAsync("tour")).Items).Reason, StringComparison.Ordinal);
        Assert.Equal("daily", Assert.Single((await app.Entities.ReadFailuresAsync("actorphysics.schedule")).Items).Id);
    }

    private static Task<DiaryApp> StartAsync(Action<ActorPhysicsOptions>? more = null) => DiaryApp.StartWithAsync(
        services => services.UseActorPhysicsInMemory(new FakeTimeProvider()),
        more: physics =>
        {
            physics.AddEntity<Visitor>("visitor").AddEntity<Tour>("tour");
            more?.Invoke(physics);
        });

    private static async Task PassAsync(DiaryApp app, TimeSpan time) =>
        await app.Services.AdvanceTimeAsync(time, app.Time.Advance, timeout: Eventually.Patience);

    private static async Task<IReadOnlyDictionary<string, VisitorState>> VisitsAsync(DiaryApp app) =>
        (await app.Entities.States<VisitorState>().ListAsync()).Items;

    internal sealed record Visit(int AgainInDays = 0);

    internal sealed class NoVisitors : IEntityReadFilter
    {
        public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) => new(read.Type != "visitor");
    }

    internal sealed class VisitorState
    {
        public List<DateTimeOffset> Times { get; } = [];
    }

    internal sealed class Visitor : Entity<VisitorState>
    {
        public void Handle(Visit visit)
        {
            State.Times.Add(Now);
            if (visit.AgainInDays > 0)
            {
                SetTimer("again", TimeSpan.FromDays(visit.AgainInDays), new Visit(2 * visit.AgainInDays));
            }
        }
    }

    internal sealed class Tour : BulkJob<VisitorState, Visit>
    {
        protected override EntityQuery<VisitorState> Receivers(EntityClient entities, Visit message) =>
            entities.States<VisitorState>().Scan(_ => true);
    }
}
