using ActorPhysics.Entities;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;
using Microsoft.Extensions.Time.Testing;
using static ActorPhysics.Akka.Testing.Tests.CalendarWorkTests;

namespace ActorPhysics.Akka.Testing.Tests.Processes;

/// <summary>Builds with different times take turns at one schedule. Times are hours since Saturday, 1 January 2000.</summary>
public sealed class ScheduleTurnTests
{
    private const string AtTwo = "0 2 * * *";
    private const string AtThree = "0 3 * * *";

    [Theory]
    [InlineData(AtTwo, AtThree, 36, "2 26 51", null)]
    [InlineData(AtThree, AtTwo, 36, "3 27 50", null)]
    [InlineData(AtTwo, "0 2,14 * * *", 36, "2 26 38 50", null)]
    [InlineData(AtTwo, "0 2 1 * *", 36, "2 26", null)]
    [InlineData(AtTwo, AtThree, 26.5, "2 26 27 51", "twice")]
    [InlineData(AtThree, AtTwo, 26.5, "3 50", "no run")]
    [InlineData("0 3 * * MON-FRI", "0 2 * * MON-FRI", 50.5, "", "no run")]
    public async Task A_change_is_listed_if_it_skips_or_doubles_a_period(string before, string after, double at, string runs, string? notice)
    {
        await using DiaryApp app = await StartAsync(before);

        await RunUntilAsync(app, at);
        await LeadAsync(app, after);
        await RunUntilAsync(app, 60);

        await AssertAsync(app, runs, notice);
    }

    [Theory]
    [InlineData(AtThree, "2 27 50", null)]
    [InlineData("0 2 1 * *", "2 50", "0 runs in place of 1")]
    [InlineData("0 2,14 * * *", "2 14 26 50", "2 runs in place of 1")]
    public async Task A_rollback_is_listed_if_the_canary_had_another_number_of_runs(string canary, string runs, string? notice)
    {
        await using DiaryApp app = await StartAsync(AtTwo);

        await RunUntilAsync(app, 12);
        await LeadAsync(app, canary);
        await RunUntilAsync(app, 36);
        await LeadAsync(app, AtTwo);
        await RunUntilAsync(app, 60);

        await AssertAsync(app, runs, notice);
    }

    [Theory]
    [InlineData("0 2 1 * *", "2", "2000-01-02 02:00:00Z was not sent")]
    [InlineData("0 2,14 * * *", "2 26", null)]
    public async Task An_unsent_time_is_listed_unless_the_new_build_has_it_too(string after, string runs, string? notice)
    {
        await using DiaryApp app = await StartAsync(AtTwo);
        await RunUntilAsync(app, 12);

        Deploy(app, after);
        await app.AdvanceAsync(TimeSpan.FromHours(18), allowFailures: true);

        await AssertAsync(app, runs, notice);
    }

    private static Task<DiaryApp> StartAsync(string cron) => DiaryApp.StartWithAsync(
        services => services.UseActorPhysicsInMemory(new FakeTimeProvider()),
        more: physics => physics.AddEntity<Visitor>("visitor").AddSchedule<Visitor>("fee", cron, "UTC", VisitAt));

    private static (string Id, object Message) VisitAt(DateTimeOffset time) => ($"{((time.Day - 1) * 24) + time.Hour,2}", new Visit());

    private static void Deploy(DiaryApp app, string cron)
    {
        EntityTypes build = EntityTypes.RegisteredBy(each => each.AddEntity<Visitor>("visitor").AddSchedule<Visitor>("fee", cron, "UTC", VisitAt));
        app.Entities.Types.Schedules["fee"] = build.Schedules["fee"];
    }

    private static Task LeadAsync(DiaryApp app, string cron)
    {
        Deploy(app, cron);
        return app.Entities.Get<ScheduleEntity>("fee").AskAsync(new DeclareSchedule(cron, "UTC", app.Time.GetUtcNow()));
    }

    private static async Task RunUntilAsync(DiaryApp app, double hour) => await app.Services.AdvanceTimeAsync(
        app.Time.Start.AddHours(hour) - app.Time.GetUtcNow(), app.Time.Advance, allowFailures: true, Eventually.Patience);

    private static async Task AssertAsync(DiaryApp app, string runs, string? notice)
    {
        IReadOnlyDictionary<string, VisitorState> visits = (await app.Entities.States<VisitorState>().ListAsync()).Items;
        Assert.Equal(runs, string.Join(' ', visits.SelectMany(each => each.Value.Times.Select(_ => each.Key.Trim()))));
        IReadOnlyList<FailingWork> listed = (await app.Entities.ReadFailuresAsync(ScheduleEntity.TypeName)).Items;
        Assert.Equal(notice is null ? 0 : 1, listed.Count);
        Assert.All(listed, each => Assert.True(each.IsGivenUp && each.Reason.Contains(notice!, StringComparison.Ordinal), each.Reason));
    }
}
