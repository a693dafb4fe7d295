using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class QuotaAdmissionTests
{
    private static readonly byte[] Put = KvCommands.Put("k", "v"u8);
    private static readonly CapacityReading Full = CapacityReading.Ample with { DiskShortage = "no room" };

    private readonly ScriptedCapacity _capacity = new();
    private readonly ReplicaWorld _world;

    public QuotaAdmissionTests()
    {
        _world = new ReplicaWorld(voters: 1, capacity: _capacity);
        _world.Elect();
    }

    [Fact]
    public void The_retry_of_an_applied_command_gets_its_first_result()
    {
        Assert.True(SessionOpened.TryRead(Apply(new CommandView { Kind = CommandKind.OpenSession, Session = new SessionId(5) }), out SessionOpened opened));
        var put = new CommandView { Session = opened.Session, Sequence = new CommandSequence(1), Payload = Put };
        byte[] first = Apply(put);
        _capacity.Reading = Full;

        Assert.Equal(first, Apply(put));
        AssertRefused(put with { Sequence = new CommandSequence(2) });
        Assert.Equal(KvOutcome.Deleted, KvResult.OutcomeOf(Apply(put with { Sequence = new CommandSequence(3), Payload = KvCommands.Delete("k") })));
    }

    [Fact]
    public void A_lease_that_has_a_record_is_renewed_released_and_taken_over()
    {
        const string Lease = "akka-lease/job";
        Apply(new CommandView { Payload = KvCommands.CompareAbsentAndSet(Lease, "held 1"u8) });
        _capacity.Reading = CapacityReading.Ample with { MemoryShortage = "no room" };

        byte[][] changes = [KvCommands.CompareAndSet(Lease, "held 1"u8, "held 2"u8), KvCommands.CompareAndSet(Lease, "held 2"u8, "free"u8), KvCommands.CompareAndSet(Lease, "free"u8, "held 3"u8)];
        Assert.All(changes, change => Assert.Equal(KvOutcome.Stored, KvResult.OutcomeOf(Apply(new CommandView { Payload = change }))));

        byte[][] growth = [KvCommands.CompareAbsentAndSet("akka-lease/new", "held"u8), KvCommands.CompareAndSet(Lease, "held 3"u8, new byte[4097]), KvCommands.CompareAndSet("k", "v"u8, "vv"u8)];
        Assert.All(growth, command => AssertRefused(new CommandView { Payload = command }));
    }

    [Fact]
    public void A_prepared_transaction_repeats_its_vote_and_commits()
    {
        var prepare = new CommandView { Kind = CommandKind.Prepare, Payload = TestParts.Prepare(1, Put) };
        Apply(prepare);
        _capacity.Reading = Full;

        Assert.Equal(PartState.Prepared, TestParts.Answer(Apply(prepare)).State);
        Assert.Equal(PartState.Committed, TestParts.Answer(Apply(new CommandView { Kind = CommandKind.Finish, Payload = TestParts.Commit(1) })).State);
        AssertRefused(prepare with { Payload = TestParts.Prepare(2, Put) });
        Assert.Equal(PartState.Prepared, TestParts.Answer(Apply(prepare with { Payload = TestParts.Prepare(3, KvCommands.Delete("k")) })).State);
    }

    [Fact]
    public void A_replica_reserves_disk_for_three_snapshots_until_it_stops()
    {
        Apply(new CommandView { Payload = KvCommands.Put("k", new byte[979]) });
        Assert.Equal(3_000, _capacity.ReservedBytes);

        _world.Actor.Stop();
        _world.Loop.RunUntilIdle();

        Assert.Equal(0, _capacity.ReservedBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_quiescent_group_hears_its_peers_before_it_refuses_for_good(bool isStillFull)
    {
        var full = new HostReport(1, LacksMemory: false, LacksDisk: true);
        var world = new ReplicaWorld(voters: 2, options: new LineOptions { QuiesceAfter = TimeSpan.FromSeconds(1) }, capacity: _capacity);
        world.ElectWithPeer(full);
        for (int step = 0; step < 500 && !world.Sent.OfType<Quiesce>().Any(); step++)
        {
            world.Loop.Advance(TimeSpan.FromMilliseconds(10));
            world.Commit();
            if (world.Sent.OfType<Heartbeat>().LastOrDefault() is { } heartbeat)
            {
                world.Receive(new HeartbeatAnswer(world.FromPeer(full), heartbeat.Round));
            }
        }

        world.Receive(new QuiesceAccepted(world.FromPeer(full), world.Sent.OfType<Quiesce>().Last().Round));
        Assert.True(Offer()?.IsTemporary);
        Assert.True(Offer()?.IsTemporary);

        world.Receive(new AppendAccepted(world.FromPeer(full with { LacksDisk = isStillFull }), new LogIndex(1)));

        Assert.Equal<bool?>(isStillFull ? false : null, Offer()?.IsTemporary);

        Rejection? Offer() => world.Actor.TryOfferCommand(new RequestToken(1, 1), new CommandView { Payload = Put }, out Rejection? rejection) ? null : rejection;
    }

    private byte[] Apply(in CommandView command)
    {
        _world.Results.Clear();
        Assert.True(_world.Actor.TryOfferCommand(new RequestToken(1, 1), command, out _));
        _world.Commit();
        return _world.Results[1];
    }

    private void AssertRefused(in CommandView command)
    {
        Assert.False(_world.Actor.TryOfferCommand(new RequestToken(1, 1), command, out Rejection? rejection));
        const string Reason = "Quota reached: no room. Reads and deletes still work.";
        Assert.Equal(new Rejection(Reason) { Code = Wire.Requests.RefusalCode.QuotaReached }, rejection);
    }

    private sealed class ScriptedCapacity : INodeCapacity
    {
        public CapacityReading Reading { get; set; } = CapacityReading.Ample;
        public long MaxStateBytes => long.MaxValue;
        public long ReservedBytes { get; private set; }

        public void ReserveDisk(long deltaBytes) => ReservedBytes += deltaBytes;

        public void Released(long bytes)
        {
        }
    }
}
