using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Locks;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class ReadsUnderLockTests
{
    private static readonly RequestToken Reader = new(1, 2);

    private readonly ReplicaWorld _world = new(voters: 1);

    public ReadsUnderLockTests()
    {
        _world.Elect();
        Assert.True(_world.Offer(1, CommandKind.Prepare, TestParts.Prepare(1, KvCommands.Put("k", "v"u8))));
        _world.Commit();
    }

    [Fact]
    public void A_lease_read_is_answered_when_the_lock_ends()
    {
        Read(LineReadLevel.Lease, ConsistencyLevel.LeaseRead);

        Assert.True(_world.Offer(3, CommandKind.Finish, TestParts.Commit(1)));
        _world.Commit();

        Assert.Equal(KvOutcome.Found, KvResult.OutcomeOf(_world.Results[Reader.Request]));
    }

    [Fact]
    public void A_lease_read_is_refused_when_its_lease_ends_first()
    {
        Read(LineReadLevel.Lease, ConsistencyLevel.LeaseRead);

        _world.Loop.Advance(TimeSpan.FromSeconds(10));
        _world.Commit();

        Assert.Equal((Reader, Refusal.NoLease), Assert.Single(_world.RefusedRequests));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_lease_read_that_waits_for_a_lock_is_answered_unless_a_transfer_has_begun(bool transfers)
    {
        var world = new ReplicaWorld(voters: 3);
        world.ElectWithPeer(default);
        Assert.True(world.Offer(1, CommandKind.Prepare, TestParts.Prepare(1, KvCommands.Put("k", "v"u8))));
        Acknowledge();
        world.Loop.Advance(TimeSpan.FromMilliseconds(50));
        world.Loop.RunUntilIdle();
        world.Receive(new HeartbeatAnswer(world.FromPeer(default), world.Sent.OfType<Heartbeat>().Last().Round));
        Assert.True(world.Actor.TryOfferRead(Reader, KvCommands.Get("k"), LineReadLevel.Lease, ConsistencyLevel.LeaseRead));
        Assert.True(world.Offer(3, CommandKind.Finish, TestParts.Commit(1)));
        world.Commit();
        Assert.Equal((0, 0), (world.ServedReads.Count, world.RefusedRequests.Count));

        // The clock stands still, so only the transfer can end the lease.
        Assert.True(!transfers || world.Actor.TryTell(new TransferMail(new RequestToken(9, 1), new NodeId(2)), MailClass.Request));
        Acknowledge();

        Assert.Equal(transfers ? [] : [Reader], world.ServedReads);
        Assert.Equal(transfers ? [(Reader, Refusal.NoLease)] : [], world.RefusedRequests);

        void Acknowledge()
        {
            world.Commit();
            world.Receive(new AppendAccepted(world.FromPeer(default), world.Actor.Boundaries.Appended));
            world.Commit();
        }
    }

    [Fact]
    public void Waiters_that_expire_during_a_backup_leave_room_for_its_read()
    {
        _world.Actor.PauseCommands();
        for (int i = 0; i < IntakeBounds.Default.MaximumCommands; i++)
        {
            Assert.True(_world.OfferPut(10 + (ulong)i, "k"));
        }

        _world.Commit();
        _world.Loop.Advance(LockQueue.MaxWait * 2);
        _world.Commit();
        Read(LineReadLevel.Strong, ConsistencyLevel.StrongRead);

        Assert.Equal(Reader, Assert.Single(_world.ServedReads));
    }

    private void Read(LineReadLevel level, ConsistencyLevel asked)
    {
        Assert.True(_world.Actor.TryOfferRead(Reader, KvCommands.Get("k"), level, asked));
        _world.Commit();
    }
}
