using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Locks;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class LockQueueTests
{
    private const ulong Holder = 10;

    private readonly ReplicaWorld _world = new(voters: 1);

    public LockQueueTests()
    {
        _world.Elect();
        Prepare(Holder);
    }

    [Fact]
    public void Waiters_get_the_key_by_age_without_asking_again()
    {
        Prepare(13, 11, 12);

        for (ulong next = 11; next <= 13; next++)
        {
            Assert.DoesNotContain(next, _world.Results.Keys);
            Finish(next - 1);
            Assert.Equal((PartState.Prepared, true), (Vote(next).State, Vote(next).IsContended));
        }

        Assert.False(Vote(Holder).IsContended);
    }

    [Fact]
    public void An_older_waiter_learns_whom_to_wound_and_keeps_its_place()
    {
        Prepare(11, 9);
        Assert.Equal(TestParts.Id(Holder).Transaction, Vote(9).Holder);

        Finish(Holder);
        Prepare(9);

        Assert.Equal(PartState.Prepared, Vote(9).State);
        Assert.DoesNotContain(11UL, _world.Results.Keys);
    }

    [Fact]
    public void A_place_is_kept_for_longer_where_commits_are_slow()
    {
        Assert.True(_world.Offer(9, CommandKind.Prepare, TestParts.Prepare(9, KvCommands.Put("k", "v"u8))));
        _world.Loop.RunUntilIdle();
        _world.Loop.Advance(TimeSpan.FromMilliseconds(150));
        _world.Commit();
        Prepare(11);
        Finish(Holder);

        Pass(TimeSpan.FromMilliseconds(400));
        Prepare(9);

        Assert.Equal(PartState.Prepared, Vote(9).State);
    }

    [Fact]
    public void A_waiter_that_never_returns_loses_its_place()
    {
        Prepare(11, 9);
        Finish(Holder);

        Pass(LockQueue.MaxWait / 2);

        Assert.Equal(PartState.Prepared, Vote(11).State);
    }

    [Fact]
    public void Plain_commands_and_reads_are_served_between_two_holders()
    {
        Prepare(11);
        Assert.True(_world.OfferPut(1, "k"));
        Read(2);
        Assert.Equal([Holder], _world.Results.Keys);

        Finish(Holder);

        Assert.Contains((new RequestToken(1, 1), CommandStatus.Applied), _world.AppliedRequests);
        Assert.Equal(KvOutcome.Found, KvResult.OutcomeOf(_world.Results[2]));
        Assert.Equal(PartState.Prepared, Vote(11).State);
    }

    [Fact]
    public void A_wounded_waiter_is_answered_and_does_not_block_the_next()
    {
        Prepare(11, 12);
        Assert.True(_world.Offer(1, CommandKind.Probe, TestParts.Probe(11)));
        _world.Commit();
        Assert.Equal(PartState.Aborted, Vote(11).State);

        Finish(Holder);

        Assert.Equal(PartState.Prepared, Vote(12).State);
    }

    [Fact]
    public void Every_waiter_is_answered_when_the_holder_never_finishes()
    {
        Prepare(11);
        Assert.True(_world.OfferPut(1, "k"));
        Read(2);

        Pass(LockQueue.MaxWait * 2);

        Assert.Equal(TransactionObstacle.Locked, Vote(11).Obstacle);
        Assert.Contains((new RequestToken(1, 1), CommandStatus.KeyLocked), _world.AppliedRequests);
        Assert.Single(_world.ServedReads);
    }

    [Fact]
    public void A_replica_that_stops_refuses_its_waiters()
    {
        Prepare(11);
        Read(2);

        _world.Actor.Stop();
        _world.Loop.RunUntilIdle();

        Assert.Equal([11UL, 2UL], _world.RefusedRequests.Select(refused => refused.Request.Request));
    }

    [Theory]
    [InlineData(4096, 1)]
    [InlineData(8, 1024 * 1024)]
    public void A_command_past_the_waiter_limit_does_not_wait(int limit, int valueBytes)
    {
        byte[] put = KvCommands.Put("k", new byte[valueBytes]);
        _world.AppliedRequests.Clear();
        for (int i = 0; i < limit; i++)
        {
            Assert.True(_world.Offer(1000 + (ulong)i, CommandKind.User, put));
        }

        Assert.True(_world.OfferPut(1, "k"));
        _world.Commit();

        Assert.Equal((new RequestToken(1, 1), CommandStatus.KeyLocked), Assert.Single(_world.AppliedRequests));
        Assert.Empty(_world.RefusedRequests);
    }

    [Fact]
    public void A_read_past_the_waiter_limit_does_not_wait()
    {
        for (ulong i = 0; i < 1024; i++)
        {
            Assert.True(_world.Actor.TryOfferRead(new RequestToken(2, i), KvCommands.Get("k"), LineReadLevel.Strong, ConsistencyLevel.StrongRead));
        }

        Read(1);
        Assert.Equal(new RequestToken(1, 1), Assert.Single(_world.ServedReads));

        Finish(Holder);
        Assert.Equal(1025, _world.ServedReads.Count);
    }

    private TransactionAnswer Vote(ulong number) => TestParts.Answer(_world.Results[number]);

    private void Prepare(params ulong[] numbers)
    {
        Assert.All(numbers, number => Assert.True(_world.Offer(number, CommandKind.Prepare, TestParts.Prepare(number, KvCommands.Put("k", "v"u8)))));
        _world.Commit();
    }

    private void Finish(ulong number)
    {
        Assert.True(_world.Offer(100 + number, CommandKind.Finish, TestParts.Commit(number)));
        _world.Commit();
    }

    private void Read(ulong request)
    {
        Assert.True(_world.Actor.TryOfferRead(new RequestToken(1, request), KvCommands.Get("k"), LineReadLevel.Strong, ConsistencyLevel.StrongRead));
        _world.Commit();
    }

    private void Pass(TimeSpan time)
    {
        for (; time > TimeSpan.Zero; time -= LockQueue.Tick)
        {
            _world.Loop.Advance(LockQueue.Tick);
            _world.Commit();
        }
    }
}
