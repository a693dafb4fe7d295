using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Replicas.Tests.Runtime;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Tests.Monitoring;

public sealed class FailureLogTests
{
    private readonly ManualLoop _loop = new();
    private readonly RecordingLogger _logger = new();

    private FailureLog Log => field ??= new FailureLog(_loop, _logger);

    private IEnumerable<string> Lines => _logger.Lines.Select(line => line.Line);

    [Fact]
    public void The_first_failure_of_a_kind_is_logged_at_once_and_the_rest_are_counted()
    {
        for (int item = 0; item < 48_000; item++)
        {
            Log.Report("Delivery to 'cards'", "status 503", $"item {item}", fault: null);
        }

        Log.Report("Delivery to 'cards'", "IOException", "reset", new IOException());
        Assert.Equal(["Delivery to 'cards' failed (status 503): item 0", "Delivery to 'cards' failed (IOException): reset"], Lines);

        _loop.Advance(FailureLog.Interval);
        Assert.Equal(["Delivery to 'cards' failed 47999 more time(s) in the last minute (status 503). The latest: item 47999"], Lines.Skip(2));
        Assert.All(_logger.Lines, line => Assert.Equal(LogLevel.Warning, line.Level));
    }

    [Fact]
    public void After_a_quiet_minute_a_dead_letter_is_logged_at_once_again()
    {
        Log.ReportGivenUp("cards", "first", "failed");
        Log.ReportGivenUp("cards", "second", "failed");
        _loop.Advance(FailureLog.Interval);
        _loop.Advance(FailureLog.Interval);
        Log.ReportGivenUp("cards", "third", "failed");

        Assert.Equal(["An item", "1 more ", "An item"], Lines.Select(line => line[..7]));
    }

    [Fact]
    public void Past_its_bound_the_subjects_share_one_count()
    {
        for (int subject = 0; subject < 10_000; subject++)
        {
            Log.Report($"Subject {subject}", "bug", "detail", fault: null);
        }

        _loop.Advance(FailureLog.Interval);

        Assert.Equal(FailureLog.MaxTopics + 2, Lines.Count());
        Assert.Equal("Other work failed 9743 more time(s) in the last minute (various). The latest: Subject 9999: detail", Lines.Last());
    }
}
