using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosts.Tests.Archive;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ArchiveAgeTests
{
    private const ulong HourMs = 3_600_000;

    [Theory]
    [InlineData("", false, false)]
    [InlineData("no leader answers", true, false)]
    [InlineData("no leader answers", false, true)]
    public async Task Only_an_agreed_clock_ages_a_point_and_only_one_that_was_not_just_stored(string trouble, bool isDisputed, bool isLate)
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();

        Assert.Equal(isLate, await cluster.OnCoreAsync(1, node =>
        {
            ulong now = node.Clock.WallTime.UnixMilliseconds;
            if (isDisputed)
            {
                node.Clock.Measure(new(2), new LogTime(now - HourMs), node.Clock.Steady);
                node.Clock.Measure(new(3), new LogTime(now + HourMs), node.Clock.Steady);
            }

            var watch = new ArchiveWatch(node);
            var status = new ArchiveStatus(new LogTime(now - HourMs), trouble, NeedsAttention: false, LastGap: null);
            watch.Hear(new BackupRequest(BackupStep.Archived, Cut: 0) { Archive = status });
            return watch.Problems.Any();
        }));
    }
}
