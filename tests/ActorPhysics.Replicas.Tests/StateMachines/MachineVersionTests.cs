using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Replicas.Tests.Replicas;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class MachineVersionTests
{
    private static readonly byte[] Command = "0"u8.ToArray();

    [Fact]
    public void A_transaction_commits_under_the_version_that_it_voted_with_also_after_a_restart()
    {
        ShardReplica replica = Replica(version: 3, KeyRange.All);
        Raise(replica, 2);
        replica.Apply(CommandKind.Prepare, TestParts.Prepare(1, Command));
        Raise(replica, 3);
        replica.Restart();

        var commit = TestParts.Answer(replica.Apply(CommandKind.Finish, TestParts.Commit(1)).Result);

        Assert.Equal((PartState.Committed, (byte)'2'), (commit.State, commit.Results[0].Span[0]));
        Assert.Equal("3", replica.Apply(CommandKind.User, Command).Text);
    }

    [Fact]
    public void Builds_of_different_versions_agree_until_the_raise_which_stops_the_older()
    {
        ShardReplica older = Replica(version: 1, KeyRange.All), newer = Replica(version: 2, KeyRange.All);
        foreach (ShardReplica replica in (ShardReplica[])[older, newer])
        {
            Assert.Equal("1", replica.Apply(CommandKind.User, Command).Text);
            replica.Give(1, ShardReplica.Range("a", null), Replica(version: 2, range: null), version: 2);
        }

        Assert.Equal(older.State.Digest, newer.State.Digest);
        Assert.Contains("upgrade it", Assert.Throws<InvariantViolationException>(() => Raise(older, 2)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_version_moves_with_the_keys_and_never_falls()
    {
        ShardReplica giver = Replica(version: 3, KeyRange.All), taker = Replica(version: 3, range: null);
        Raise(giver, 3);

        giver.Give(1, ShardReplica.Range("a", null), taker, version: 2);
        Raise(taker, 2);

        Assert.Equal("3", taker.Apply(CommandKind.User, Command).Text);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Keys_move_only_when_every_member_reports_their_version(int peerVersion, bool moves)
    {
        ShardReplica giver = Replica(version: 2, KeyRange.All);
        Raise(giver, 2);
        HandOut order = giver.Order(1, ShardReplica.Range("a", null), Replica(version: 2, range: null), version: 2);
        giver.HandOut(order);
        var world = new ReplicaWorld(voters: 2, giver.State.Definition, ShardReplica.Keys(null));
        world.ElectWithPeer(new HostReport { MachineVersion = peerVersion });

        Assert.Equal(moves, IsAdmitted(CommandKind.HandOut, HandoffCodec.Encode(order)));
        Assert.Equal(moves, IsAdmitted(CommandKind.TakeIn, HandoffCodec.Encode(giver.Carry(order), giver.Parcel(order))));
        Assert.True(!moves || IsAdmitted(CommandKind.TakeIn, HandoffCodec.Encode(giver.Carry(order), giver.Parcel(order).AsSpan(0, 20))));

        bool IsAdmitted(CommandKind kind, byte[] payload)
        {
            bool isAdmitted = world.Actor.TryOfferCommand(new RequestToken(1, 1), new CommandView { Kind = kind, Payload = payload }, out Rejection? rejection);
            Assert.True(isAdmitted || rejection is { IsTemporary: true });
            return isAdmitted;
        }
    }

    [Theory]
    [InlineData(0, false, true)]
    [InlineData(1, false, true)]
    [InlineData(0, true, false)]
    [InlineData(1, true, false)]
    [InlineData(2, true, true)]
    public void Frozen_keys_wait_for_a_third_member_without_their_version_only_while_it_is_connected(int reported, bool isConnected, bool moves)
    {
        (ReplicaWorld taker, byte[] takeIn) = Taker();
        if (reported > 0)
        {
            taker.Receive(new AppendAccepted(taker.FromPeer(new HostReport { MachineVersion = reported }) with { From = new ReplicaId(3) }, new LogIndex(1)));
        }

        if (!isConnected)
        {
            taker.Disconnect(new NodeId(3));
        }

        Assert.Equal(moves, TakesIn(taker, takeIn));
    }

    [Fact]
    public void Frozen_keys_wait_only_an_election_timeout_for_a_connected_member_that_says_nothing()
    {
        (ReplicaWorld taker, byte[] takeIn) = Taker();
        var options = new LineOptions();
        for (TimeSpan passed = default; passed <= options.ElectionTimeoutMaximum; passed += options.HeartbeatInterval)
        {
            taker.Loop.Advance(options.HeartbeatInterval);
            taker.Receive(new HeartbeatAnswer(taker.FromPeer(new HostReport { MachineVersion = 2 }), taker.Sent.OfType<Heartbeat>().Last().Round));
        }

        Assert.True(TakesIn(taker, takeIn));
    }

    [Fact]
    public void Frozen_keys_wait_while_no_quorum_has_their_version()
    {
        (ReplicaWorld taker, byte[] takeIn) = Taker();
        taker.Disconnect(new NodeId(2));
        taker.Disconnect(new NodeId(3));

        Assert.False(TakesIn(taker, takeIn));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_missed_the_handoff_stops_at_it_until_it_is_upgraded(bool readsNewerKeys)
    {
        ShardReplica giver = Replica(version: 2, KeyRange.All), taker = Replica(version: 2, range: null);
        Raise(giver, 2);
        giver.Give(1, ShardReplica.Range("a", null), taker, version: 2);

        string reason = Assert.Throws<InvariantViolationException>(() => CatchUp(Replica(version: 1, range: null, readsNewerKeys))).Message;

        Assert.Contains("version 2 of state machine 'echo', and this node has version 1: upgrade it", reason, StringComparison.Ordinal);
        Assert.Equal(taker.Snapshot(), CatchUp(Replica(version: 2, range: null)).Snapshot());

        ShardReplica CatchUp(ShardReplica member)
        {
            taker.Log.ForEach(entry => member.State.ApplyCommands(entry.At, entry.Time, entry.Commands, new AppliedBatch()));
            return member;
        }
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void Writes_are_not_tracked_while_a_member_runs_a_release_without_reports(int peerVersion, bool isAdmitted)
    {
        var world = new ReplicaWorld(voters: 2);
        world.ElectWithPeer(new HostReport { MachineVersion = peerVersion });

        Assert.Equal(isAdmitted, world.Actor.TryOfferCommand(new RequestToken(1, 1), new CommandView { Kind = CommandKind.TrackWrites }, out Rejection? rejection));
        Assert.Equal(isAdmitted, rejection is null);
    }

    private static void Raise(ShardReplica replica, byte version) => replica.Apply(CommandKind.RaiseVersion, [version, 0, 0, 0]);

    /// <summary>The leader of three replicas, of version 2, that has heard replica 2 report the same, and the first piece of keys of that version.</summary>
    private static (ReplicaWorld Taker, byte[] TakeIn) Taker()
    {
        ShardReplica giver = Replica(version: 2, KeyRange.All);
        Raise(giver, 2);
        HandOut order = giver.Order(1, ShardReplica.Range("a", null), Replica(version: 2, range: null), version: 2);
        giver.HandOut(order);
        var taker = new ReplicaWorld(voters: 3, giver.State.Definition, ShardReplica.Keys(null));
        taker.ElectWithPeer(new HostReport { MachineVersion = 2 });
        return (taker, HandoffCodec.Encode(giver.Carry(order), giver.Parcel(order)));
    }

    private static bool TakesIn(ReplicaWorld taker, byte[] piece)
    {
        bool isAdmitted = taker.Actor.TryOfferCommand(new RequestToken(1, 1), new CommandView { Kind = CommandKind.TakeIn, Payload = piece }, out Rejection? rejection);
        Assert.True(isAdmitted ? taker.Actor.Role == LineRole.Leader : rejection is { IsTemporary: true });
        return isAdmitted;
    }

    private static ShardReplica Replica(int version, KeyRange? range, bool readsKeys = true)
    {
        Assert.True(new StateMachineRegistry().Add("echo", () => new VersionEcho(readsKeys), version: version).TryGet("echo", out StateMachineDefinition? definition));
        return new ShardReplica(definition, new GroupId(range is null ? 2UL : 1UL), ShardReplica.Keys(range));
    }

    private sealed class VersionEcho(bool readsKeys) : StateMachine<int, int>, IVersioned<int, NoQuery>, IPartitioned<int, NoQuery>
    {
        public override int Apply(in ApplyContext context, int command) => context.MachineVersion;
        public override IStateCapture Capture() => StateCapture.Json(0);
        public override void Restore(Stream snapshot) => StateCapture.ReadJson<int>(snapshot);
        public int VersionOfCommand(int command) => 1;
        public SpaceKey? KeyOfCommand(int command) => SpaceKey.OfText("k");
        public SpaceKey? KeyOfQuery(NoQuery query) => null;
        public IStateCapture Partition(KeyRange range, ShardingKind kind) => Capture();
        public void Absorb(Stream part) => Restore(readsKeys ? part : throw new FormatException("an unknown member"));
        public SpaceKey? MiddleKey(KeyRange range) => null;
    }
}
