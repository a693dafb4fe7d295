using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>A query's first byte says for how many milliseconds it runs, and its answer is the query.</summary>
public sealed class CostlyReadTests : ILoopWork
{
    private readonly ReplicaWorld _world;
    private readonly List<int> _servedByTurn = [0];
    private ulong _offered;

    public CostlyReadTests()
    {
        _world = new ReplicaWorld(voters: 1, new StateMachineDefinition("slow", 1, () => new SlowMachine(this)));
        _world.Elect();
    }

    [Theory]
    [InlineData(LineReadLevel.Strong)]
    [InlineData(LineReadLevel.Follower)]
    internal void The_loop_gets_a_turn_between_costly_reads_and_each_gets_its_own_answer(LineReadLevel level)
    {
        Offer(count: 50, milliseconds: 10, level: level);
        _world.Loop.RunOne();
        Offer(count: 50, milliseconds: 10, level: level);
        _world.Loop.RunUntilIdle();

        Assert.Equal(Enumerable.Range(0, 101), _servedByTurn.Distinct());
        Assert.Equal(Enumerable.Range(0, 100), _world.ServedReads.Select(read => (int)read.Request));
        Assert.All(_world.Results, answer => Assert.Equal([10, (byte)answer.Key], answer.Value));
    }

    [Fact]
    public void A_read_of_one_key_passes_waiting_scans()
    {
        Offer(count: 50, milliseconds: 10, scope: default(KeyRange));
        Offer(count: 1, milliseconds: 0);
        _world.Loop.RunUntilIdle();

        Assert.Equal([0UL, 50UL, 1UL], _world.ServedReads.Take(3).Select(read => read.Request));
    }

    [Fact]
    public void Reads_that_have_waited_for_five_seconds_are_refused()
    {
        Offer(count: 100, milliseconds: 100);
        _world.Loop.RunUntilIdle();

        Assert.Equal(51, _world.ServedReads.Count);
        Assert.Equal(Enumerable.Repeat(Refusal.Overloaded, 49), _world.RefusedRequests.Select(each => each.Refusal));
    }

    [Fact]
    public void A_replica_that_stops_refuses_the_reads_that_wait()
    {
        Offer(count: 10, milliseconds: 10);
        _world.Loop.RunOne();
        _world.Actor.Stop();
        _world.Loop.RunUntilIdle();

        Assert.Single(_world.ServedReads);
        Assert.Equal(Enumerable.Repeat(Refusal.Unavailable, 9), _world.RefusedRequests.Select(each => each.Refusal));
    }

    void ILoopWork.RunOnLoop() => _servedByTurn.Add(_world.ServedReads.Count);

    private void Offer(int count, byte milliseconds, KeyRange? scope = null, LineReadLevel level = LineReadLevel.Strong)
    {
        for (int i = 0; i < count; i++, _offered++)
        {
            var request = new RequestToken(Source: _offered + 1, _offered);
            Assert.True(_world.Actor.TryOfferRead(request, [milliseconds, (byte)_offered], level, ConsistencyLevel.StrongRead, scope));
        }
    }

    private void Run(byte milliseconds)
    {
        _world.Pause(TimeSpan.FromMilliseconds(milliseconds));
        _world.Loop.Post(this);
    }

    private sealed class SlowMachine(CostlyReadTests test) : IReplicatedStateMachine
    {
        private readonly Action<byte> _run = test.Run;
        private readonly StateStore _store = new();

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result) => MachineOutcome.Refused;

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
        {
            _run(query[0]);
            answer.Write(query);
            return MachineOutcome.Done;
        }

        public IStateCapture Capture() => _store.Capture();

        public void Restore(Stream snapshot) => _store.Restore(snapshot);
    }
}
