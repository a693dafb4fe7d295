using ActorPhysics.Entities.Flows;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class ThreadShortageLogTests
{
    private readonly RecordingLogger _logger = new();

    [Fact]
    public async Task Work_that_waits_behind_blocked_handlers_is_logged()
    {
        int started = 0;
        var testEnded = new TaskCompletionSource();
        var threads = new HandlerThreads((name, work) => ++started <= 12 && ExtraThread.TryStart(name, work));
        threads.Shortages.Add(_logger);

        for (int handler = 0; handler < 13; handler++)
        {
            threads.Run(testEnded.Task.Wait);
        }

        // The refusal leaves them half of the twelve.
        await _logger.SeesAsync("Handlers occupy all 6 threads");
        testEnded.SetResult();
    }

    [Theory]
    [InlineData(59, 1)]
    [InlineData(60, 2)]
    [InlineData(179, 3)]
    public void A_lasting_shortage_is_logged_once_a_minute(int seconds, int lines)
    {
        var log = new ThreadShortageLog();
        log.Add(_logger);

        for (int now = 0; now <= seconds; now++)
        {
            log.Report(TimeSpan.FromSeconds(now), threads: 60);
        }

        Assert.Equal(lines, _logger.Count("all 60 threads"));
    }
}
