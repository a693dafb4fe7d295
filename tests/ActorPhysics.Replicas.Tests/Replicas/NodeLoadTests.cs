using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class NodeLoadTests
{
    private static readonly LineOptions Options = new();
    private static readonly MonotonicTime Start = MonotonicTime.FromMilliseconds(1000);

    [Theory]
    [InlineData(2, 5000, 0)]
    [InlineData(30, 40, 0)]
    [InlineData(30, 450, 400)]
    [InlineData(1000, 0, 1450)]
    [InlineData(1000, 60_000, 9950)]
    public void The_delay_follows_the_lag_and_the_number_of_active_replicas(int active, int lagMs, int delayMs)
    {
        var load = new NodeLoad { ActiveReplicas = active };
        load.RecordLag(Start, Ms(lagMs));

        Assert.Equal(new LoadAllowance(Ms(delayMs), Ms(2 * delayMs)), load.Estimate(Start, Options));
    }

    [Fact]
    public void A_peers_delay_extends_timeouts_for_a_while_and_is_not_echoed()
    {
        var load = new NodeLoad();
        load.RecordPeerDelay(Start, Ms(1000));

        Assert.Equal(new LoadAllowance(TimeSpan.Zero, Ms(2000)), load.Estimate(Start, Options));
        Assert.Equal(TimeSpan.Zero, load.Delay);
        Assert.Equal(default, load.Estimate(Start + Ms(4000), Options));
    }

    [Fact]
    public void A_peer_of_an_older_release_gets_two_heartbeats_per_election_timeout()
    {
        var load = new NodeLoad { ActiveReplicas = 1000 };
        load.RecordPeerDelay(Start, delay: null);

        Assert.Equal(Options.ElectionTimeoutMinimum / 2, Options.HeartbeatInterval + load.Estimate(Start, Options).HeartbeatDelay);
    }

    [Fact]
    public void A_replica_reports_its_slow_write_and_counts_as_active_until_it_stops()
    {
        var world = new ReplicaWorld(voters: 3);
        world.Load.AddActiveReplicas(100 - world.Load.ActiveReplicas);
        world.Loop.Advance(Ms(1050));
        world.MakeDurable();
        Assert.Equal((101, Ms(1000)), (world.Load.ActiveReplicas, world.Load.Delay));

        world.Loop.Advance(Options.ElectionTimeoutMaximum);
        world.Loop.RunUntilIdle();
        Assert.Equal(LineRole.Follower, world.Actor.Role);

        world.Actor.Stop();
        world.Loop.RunUntilIdle();
        Assert.Equal(100, world.Load.ActiveReplicas);
    }

    [Fact]
    public void A_new_leader_reports_its_rate_of_commands_however_often_it_reports()
    {
        var world = new ReplicaWorld(voters: 1);
        long elapsedMs = 0;
        var led = new LedGroups(() => [new ReportedReplica(world.Actor, Commands: elapsedMs)]);
        int? ReportAfter(int ms) => led.Take(new NodeId(1), Start + Ms(elapsedMs += ms)).Led.SingleOrDefault()?.Load;
        Assert.All(Enumerable.Repeat(1000, 60), ms => Assert.Null(ReportAfter(ms)));

        world.Elect();

        Assert.All((int[])[10, 1000, 10, 3000], ms => Assert.InRange(ReportAfter(ms) ?? 0, 990, 1000));
    }

    private static TimeSpan Ms(long count) => TimeSpan.FromMilliseconds(count);
}
