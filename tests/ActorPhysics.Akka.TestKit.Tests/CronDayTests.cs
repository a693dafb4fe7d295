using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>A cron expression with a day of the month and a weekday says which meaning it has.</summary>
public sealed class CronDayTests
{
    [Theory]
    [InlineData("0 9 13 * FRI", "'0 9 13 * &FRI' if both must match, or '0 9 13 * |FRI'")]
    [InlineData(" 0 0\t9  1-7 * 1 ", "'0 0 9 1-7 * &1'")]
    [InlineData("0 9 13 * &", "is no cron expression")]
    [InlineData("0 9 13 * |", "is no cron expression")]
    [InlineData("0 9 13 * &|FRI", "is no cron expression")]
    [InlineData("0 9 13 6 *", null)]
    [InlineData("0 0 9 * 6 FRI", null)]
    [InlineData("0 9 ? * FRI", null)]
    [InlineData("0 9 */2 * FRI", null)]
    [InlineData("@weekly", null)]
    public async Task Only_an_expression_that_crontab_reads_otherwise_is_refused(string cron, string? refusal)
    {
        await using ServiceProvider services = new ServiceCollection().AddLogging().AddSingleton<Risk>().BuildServiceProvider();
        var diary = new EntityTester<Diary, DiaryState>(services: services);

        Exception? fault = await Record.ExceptionAsync(() => diary.AskAsync(new RemindByCalendar(cron, "first")));

        Assert.Equal(refusal is null, fault is null);
        Assert.Contains(refusal ?? "", fault?.Message ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0 0 13 * &THU", "13")]
    [InlineData("0 0 13 * &FRI", "")]
    [InlineData("0 0 13 * |FRI", "7 13 14")]
    [InlineData("0 0 * * |FRI", "7 14")]
    public async Task A_timer_and_a_schedule_fire_on_both_days_or_on_either(string cron, string daysOfJanuary)
    {
        await using OwedWork.Office office = await OwedWork.Office.StartAsync(physics =>
            physics.AddSchedule<OwedWork.Clerk>("days", cron, "UTC", time => ("anna", new OwedWork.Write($"{time.Day}"))));
        await office.ActAsync(new OwedWork.Act { Cron = cron }, "ben");

        await office.PassAsync(TimeSpan.FromDays(15));

        string[] days = daysOfJanuary.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(string.Join(", ", days), await office.NotesAsync() ?? "");
        Assert.Equal(string.Join(", ", days.Select(_ => "tick")), await office.NotesAsync("ben"));
    }
}
