using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>A follower has applied a command whose digest is not committed, as after a crash, and a snapshot is due.</summary>
public sealed class CheckedSnapshotsTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    private readonly ReplicaWorld _world;
    private bool _differs;

    public CheckedSnapshotsTests()
    {
        var check = new ResultCheckSettings(Halts: true, Delay: Step) { Compare = (_, _) => _differs ? "results" : null };
        _world = new ReplicaWorld(voters: 3, resultCheck: check);
        _world.ElectWithPeer(default);
        Assert.True(_world.OfferPut(1, "k"));
        _world.Commit();
        _world.Receive(new AppendAccepted(_world.FromPeer(default), _world.Actor.Boundaries.Appended));
        Assert.Single(_world.AppliedRequests);
    }

    /// <summary>This world's store fails every snapshot that reaches it.</summary>
    private bool WasSnapshotBegun => _world.SnapshotFaults.Count > 0;

    private Envelope NextEpoch => _world.FromPeer(default) with { Epoch = new LeaderEpoch(2) };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_snapshot_is_written_unless_an_uncommitted_digest_contradicts_it(bool differs)
    {
        LogDigest();
        _differs = differs;
        StepDown();

        RequestSnapshot();
        PassTenSeconds(hasLeader: true);

        Assert.Equal(!differs, WasSnapshotBegun);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stop_without_a_leader_ends_and_keeps_no_contradicted_state(bool differs)
    {
        LogDigest();
        _differs = differs;
        StepDown();

        var stop = new StopMail(CancellationToken.None);
        _world.Actor.Signal(stop);
        PassTenSeconds(hasLeader: false);

        Assert.True(stop.Outcome.Task.IsCompleted);
        Assert.Equal(!differs, WasSnapshotBegun);
    }

    [Fact]
    public void The_wait_for_digests_begins_when_a_leader_could_send_them()
    {
        StepDown();
        RequestSnapshot();

        PassTenSeconds(hasLeader: false);
        _world.Receive(new Heartbeat(NextEpoch, default, commit: null));
        Assert.False(WasSnapshotBegun);

        PassTenSeconds(hasLeader: true);
        Assert.True(WasSnapshotBegun);
    }

    private void LogDigest()
    {
        _world.Loop.Advance(2 * Step);
        _world.Commit();
        Assert.Equal(_world.Actor.Boundaries.Committed.Next, _world.Actor.Boundaries.Appended);
    }

    private void StepDown()
    {
        _world.Receive(new Heartbeat(NextEpoch, default, commit: null));
        _world.Commit();
    }

    private void RequestSnapshot()
    {
        _world.Actor.Signal(new SnapshotMail(new SnapshotRequested(_world.Loop.Now, isUrgent: false)));
        _world.Commit();
    }

    private void PassTenSeconds(bool hasLeader)
    {
        for (TimeSpan passed = default; passed < TimeSpan.FromSeconds(10); passed += Step)
        {
            if (hasLeader)
            {
                _world.Receive(new Heartbeat(NextEpoch, default, commit: null));
            }

            _world.Loop.Advance(Step);
            _world.Commit();
        }
    }
}
