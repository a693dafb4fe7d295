using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>A leader tells each change once, so a report that arrives late must not undo a newer one.</summary>
public sealed class LateReportTests : ControllerBench
{
    [Theory]
    [InlineData(2, 8, 2, 7, false)]
    [InlineData(2, 8, 2, 9, true)]
    [InlineData(2, 8, 1, 9, false)]
    [InlineData(2, 8, 3, 1, true)]
    [InlineData(2, 0, 2, 0, true)]
    public void The_newest_report_of_the_newest_leader_counts(ulong epoch, ulong sequence, ulong nextEpoch, ulong nextSequence, bool isTaken)
    {
        GroupRecord group = Founding().Groups.Values.Single();
        var sight = new ClusterSight();

        sight.Learn(Now, Reporting(Led(group, epoch), sequence));
        sight.Learn(Now, Reporting(Led(group, nextEpoch) with { IsCommitted = false }, nextSequence));

        Assert.Equal(isTaken, !sight.Find(group.Group, group.Configuration.Incarnation)!.Report.IsCommitted);
    }

    private static HostingReport Reporting(GroupReport led, ulong sequence) =>
        new(new NodeId(1), "n1", "n1:1", default, 1, IsWhole: false, [led], []) { Sequence = sequence };
}
