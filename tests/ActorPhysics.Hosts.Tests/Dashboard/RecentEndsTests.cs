using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Hosts.Tests.Dashboard;

public sealed class RecentEndsTests
{
    private ulong _nowMs = 1_000_000;

    private RecentEnds Ends => field ??= new RecentEnds(() => new LogTime(_nowMs));

    [Fact]
    public void An_end_counts_for_five_minutes()
    {
        Ends.Add("cards", EndKind.Failed, "timeout");
        _nowMs += 200_000;
        Ends.Add("cards", EndKind.Failed, "timeout");
        _nowMs += 99_999;
        Assert.Equal([(2, 99_999)], Ends.Read().Select(each => (each.Count, (int)each.IdleMs)));

        _nowMs += 1;
        Assert.Equal(1, Assert.Single(Ends.Read()).Count);
        Ends.Add("cards", EndKind.Failed, "timeout");
        Assert.Equal(2, Assert.Single(Ends.Read()).Count);

        _nowMs += 300_000;
        Assert.Empty(Ends.Read());
    }

    [Fact]
    public void Many_healthy_destinations_share_a_count_and_hide_no_failure()
    {
        for (int number = 0; number < 1000; number++)
        {
            Ends.Add($"shop-{number}", EndKind.Done, "");
        }

        Ends.Add("cards", EndKind.Failed, "timeout");

        EndCount[] done = [.. Ends.Read().Where(each => each.Kind == EndKind.Done)];
        Assert.Equal((RecentEnds.MaxTopicsOfKind + 1, 1000), (done.Length, done.Sum(each => each.Count)));
        Assert.Equal("cards", Assert.Single(Ends.Read(), each => each.Kind == EndKind.Failed).Destination);
    }
}
