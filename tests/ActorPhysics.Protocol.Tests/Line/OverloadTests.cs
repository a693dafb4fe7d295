using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Tests.Harness;

namespace ActorPhysics.Protocol.Tests.Line;

public sealed class OverloadTests
{
    private static readonly TimeSpan Latency = TimeSpan.FromSeconds(1);
    private static readonly LoadAllowance Overloaded = new(HeartbeatDelay: Latency, RoundTrip: 2 * Latency);

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void A_group_whose_messages_outlast_the_election_timeout_elects_once_and_falls_silent(int voters)
    {
        Cluster unaware = Started(voters, default);
        RunSlowly(unaware, seconds: 30);
        Assert.Null(unaware.Leader);

        Cluster cluster = Started(voters, Overloaded);
        RunSlowly(cluster, seconds: 30);
        ClientRequest write = cluster.Write(cluster.Leader!.Number, "a");
        RunSlowly(cluster, seconds: 30);

        Assert.NotEqual(LogIndex.Zero, write.AnsweredAt);
        Assert.All(cluster.Up, replica => Assert.Equal((new LeaderEpoch(1), true), (replica.Line!.Epoch, replica.Line.IsQuiescent)));
    }

    [Fact]
    public void A_dead_leader_is_replaced_under_load_and_sooner_once_the_load_has_passed()
    {
        Cluster cluster = Started(5, Overloaded, quiesces: false);
        RunSlowly(cluster, seconds: 20);
        cluster.Leader!.Crash();
        RunSlowly(cluster, seconds: 20);
        Assert.Equal(new LeaderEpoch(2), cluster.Leader!.Line!.Epoch);

        cluster.Leader.Crash();
        cluster.Run(Latency);
        Assert.Null(cluster.Leader);
        Allow(cluster, default);
        cluster.Run(Latency);
        Assert.NotNull(cluster.Leader);
    }

    [Fact]
    public void A_follower_refuses_a_pre_vote_between_delayed_heartbeats_unless_the_connection_is_lost()
    {
        ReplicaUnderTest follower = ReplicaUnderTest.Holding(epoch: 5, []);
        follower.Step(new LoadChanged(follower.Now, Overloaded));
        follower.Hear(new Heartbeat(follower.From(2, 5), new(1), commit: null, withoutLease: false));
        follower.Pass(Latency);
        bool Grants()
        {
            follower.Hear(new PreVoteRequest(follower.From(3, 5), new LeaderEpoch(6), default));
            return Assert.Single(follower.Sent.Concat(follower.Gated).OfType<PreVoteAnswer>()).Granted;
        }

        Assert.False(Grants());
        follower.Step(new PeerDisconnected(follower.Now, new ReplicaId(2)));
        Assert.True(Grants());
    }

    [Fact]
    public void The_allowance_does_not_extend_a_lease_and_a_lease_read_renews_it()
    {
        Cluster cluster = Started(3, Overloaded, quiesces: false);
        cluster.Run(2 * Latency);
        int leader = cluster.Leader!.Number;
        cluster.Advance(cluster.Options.LeaseDuration);

        Assert.Equal(Refusal.NoLease, cluster.Read(leader, LineReadLevel.Lease, "lapsed").Refusal);
        cluster.Settle();
        Assert.NotEqual(LogIndex.Zero, cluster.Read(leader, LineReadLevel.Lease, "renewed").AnsweredAt);
    }

    private static Cluster Started(int voters, LoadAllowance allowance, bool quiesces = true)
    {
        var cluster = Cluster.Started(Groups.Majority(voters), new LineOptions { QuiesceAfter = quiesces ? Latency : null });
        Allow(cluster, allowance);
        return cluster;
    }

    private static void Allow(Cluster cluster, LoadAllowance allowance)
    {
        foreach (SimulatedReplica replica in cluster.Up)
        {
            replica.Give(new LoadChanged(replica.Now, allowance));
        }
    }

    /// <summary>Delivers messages once a second.</summary>
    private static void RunSlowly(Cluster cluster, int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            for (MonotonicTime end = cluster.Now + Latency; cluster.Now < end; cluster.Advance(TimeSpan.FromMilliseconds(10)))
            {
                cluster.FireDueTimers();
            }

            cluster.Network.TakeAll(_ => true).ForEach(cluster.Deliver);
        }
    }
}
