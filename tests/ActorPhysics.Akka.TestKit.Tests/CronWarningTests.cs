using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class CronWarningTests
{
    private readonly Warnings _warnings = new();

    [Theory]
    [InlineData("0 9 13 * FRI", 1)]
    [InlineData(" 0 0\t9  1-7 * 1 ", 1)]
    [InlineData("0 9 13 6 *", 0)]
    [InlineData("0 0 9 * 6 FRI", 0)]
    [InlineData("0 9 ? * FRI", 0)]
    [InlineData("0 9 */2 * FRI", 0)]
    [InlineData("@weekly", 0)]
    public async Task Only_an_expression_that_crontab_reads_otherwise_is_logged(string cron, int expected)
    {
        await using ServiceProvider services = _warnings.AddTo(new ServiceCollection()).AddLogging().AddSingleton<Risk>().BuildServiceProvider();
        var diary = new EntityTester<Diary, DiaryState>(services: services);

        await diary.AskAsync(new RemindByCalendar(cron, "first"));
        await diary.AskAsync(new RemindByCalendar(cron, "second"));

        Assert.Equal(expected, _warnings.With("crontab").Length);
    }

    [Fact]
    public async Task A_node_needs_both_days_to_match_and_says_so_once()
    {
        var remind = new RemindByCalendar("0 0 13 * FRI", "unlucky");
        await using DiaryApp app = await DiaryApp.StartAsync(services => _warnings.AddTo(services));
        await app["anna"].AskAsync(remind);
        await app.Entities.TransactAsync(transaction => transaction.Get<Diary>("ben").AskAsync(remind));

        await app.AdvanceAsync(new DateTimeOffset(2000, 10, 12, 0, 0, 0, TimeSpan.Zero) - app.Time.GetUtcNow());
        Assert.Empty(await app.EntriesAsync("anna"));
        await app.AdvanceAsync(TimeSpan.FromDays(1));
        Assert.Equal("unlucky", await app.TextAsync("anna"));

        // The node's log keeps its order, so nothing is on its way after this one.
        await app["anna"].AskAsync(new RemindByCalendar("0 0 1 * MON", "last"));
        await Eventually.HoldsAsync(() => Task.FromResult(_warnings.With("0 0 1 * MON").Length == 1));
        Assert.Single(_warnings.With(remind.Cron));
    }
}
