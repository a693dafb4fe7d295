using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Locks;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class SharedKeyQueueTests
{
    private readonly ReplicaWorld _world = new(voters: 1);

    public SharedKeyQueueTests()
    {
        _world.Elect();
        Prepare(10, 11);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_or_plain_command_gets_its_turn_before_later_adds(bool isRead)
    {
        Assert.True(isRead
            ? _world.Actor.TryOfferRead(new RequestToken(1, 1), KvCommands.Get("k"), LineReadLevel.Strong, ConsistencyLevel.StrongRead)
            : _world.Offer(1, CommandKind.User, KvCommands.Add("k", 0)));
        _world.Commit();
        Prepare(12, 13);
        AssertHolders(10, 11);

        Finish(10, 11);

        Assert.Equal("2"u8, KvResult.Read(_world.Results[1])!.Value!.Value.Span);
        AssertHolders(12, 13);
    }

    [Fact]
    public void An_add_that_has_waited_too_long_does_not_join_a_key_that_a_read_waits_for()
    {
        Assert.True(_world.Actor.TryOfferRead(new RequestToken(1, 1), KvCommands.Get("k"), LineReadLevel.Strong, ConsistencyLevel.StrongRead));
        _world.Commit();
        Prepare(12);

        _world.Loop.Advance(LockQueue.MaxWait + LockQueue.Tick);
        _world.Commit();

        AssertHolders(10, 11);
    }

    [Fact]
    public void A_key_drains_in_time_but_no_add_waits_for_a_younger_one()
    {
        _world.Loop.Advance(KeyQueue.MaxSharing);
        Prepare(12, 13, 9);
        AssertHolders(9, 10, 11, 12);

        Finish(9, 10, 11, 12);

        AssertHolders(13);
    }

    [Theory]
    [InlineData(2, true, true)]
    [InlineData(2, false, false)]
    [InlineData(3, true, false)]
    public void Keys_are_shared_only_when_every_member_has_said_that_it_can(int voters, bool peerCan, bool isShared)
    {
        var world = new ReplicaWorld(voters);
        world.ElectWithPeer(new HostReport { MachineVersion = 1, SharesKeys = peerCan });

        Assert.Equal(isShared, world.Actor.Engine.Admission.MayShareKeys(Add(1)));
    }

    private static CommandView Add(ulong number)
    {
        Assert.True(TransactionCodec.TryDecode(TestParts.Prepare(number, KvCommands.Add("k", 1)), out PartOrder? part));
        return new CommandView { Kind = CommandKind.Prepare, Payload = TransactionCodec.Encode(part with { WithoutResult = new byte[] { 1 } }) };
    }

    private void AssertHolders(params ulong[] numbers) => Assert.Equal(numbers.Select(TestParts.Id), _world.Actor.Transactions!.Prepared.Select(part => part.Id));

    private void Prepare(params ulong[] numbers)
    {
        Assert.All(numbers, number => Assert.True(_world.Actor.TryOfferCommand(new RequestToken(1, number), Add(number), out _)));
        _world.Commit();
    }

    private void Finish(params ulong[] numbers)
    {
        Assert.All(numbers, number => Assert.True(_world.Offer(100 + number, CommandKind.Finish, TestParts.Commit(number))));
        _world.Commit();
    }
}
