using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Replicas.Tests.Runtime;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class RepairLogTests
{
    [Fact]
    public void An_import_gives_few_warnings_and_every_entity_is_named()
    {
        var loop = new ManualLoop();
        var logger = new RecordingLogger();
        var log = new RepairLog(loop, logger);
        for (int i = 0; i < 1000; i++)
        {
            log.Report("deleted", $"wallet/{i}");
        }

        loop.Advance(RepairLog.Interval);
        loop.Advance(RepairLog.Interval);
        log.Report("erased", "wallet/later");

        string[] warnings = [.. logger.Lines.Where(line => line.Level == LogLevel.Warning).Select(line => line.Line)];
        Assert.Equal(RepairLog.MaxWarnings + 2, warnings.Length);
        Assert.Contains("990 more", warnings[^2]);
        Assert.Equal("An operator has erased entity wallet/later", warnings[^1]);
        Assert.Equal(1001, logger.Lines.Count(line => line.Line.Contains("wallet/", StringComparison.Ordinal)));
    }
}
