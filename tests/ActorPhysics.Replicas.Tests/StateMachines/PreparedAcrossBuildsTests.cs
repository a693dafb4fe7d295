using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.StateMachines;

/// <summary>A part is prepared under one build, and comes to the next in a snapshot.</summary>
public sealed class PreparedAcrossBuildsTests
{
    private static readonly GroupId Group = new(1);
    private static readonly LogTime Now = new(1_000_000);
    private static readonly TransactionPartId Part = new(new TransactionId(Now, 7), new PartNumber(1));

    private sealed record Sum(long Total);

    private sealed record NotedSum(long Total, string Note);

    private sealed class Adder<TResult>(Func<long, TResult> resultOf, string? objection = null) : StateMachine<long, TResult, int, long>, ITransactional<long, TResult, int, long>
    {
        private long _total;

        public override TResult Apply(in ApplyContext context, long command) => resultOf(_total += command);

        public override long Query(int query) => _total;

        public override IStateCapture Capture() => StateCapture.Json(_total);

        public override void Restore(Stream snapshot) => _total = StateCapture.ReadJson<long>(snapshot);

        public StateMachine<long, TResult, int, long> Fork() => new Adder<TResult>(resultOf, objection) { _total = _total };

        public string? ObjectionIn(TResult result) => objection;
    }

    [Fact]
    public void It_commits_with_a_new_member_in_its_result() =>
        Assert.Equal(PartState.Committed, Commit(() => new Adder<NotedSum>(total => new(total, "new")), isAccepted: false));

    [Fact]
    public void It_commits_with_another_result_only_if_that_is_accepted()
    {
        Assert.Equal(InvariantNames.ResultsRepeat, Assert.Throws<InvariantViolationException>(() => Commit(Doubling, isAccepted: false)).Invariant);
        Assert.Equal(PartState.Committed, Commit(Doubling, isAccepted: true));

        static Adder<Sum> Doubling() => new(total => new(total * 2));
    }

    [Fact]
    public void It_never_commits_against_an_objection() => Assert.Equal(
        InvariantNames.ResultsRepeat, Assert.Throws<InvariantViolationException>(() => Commit(() => new Adder<Sum>(total => new(total), "no"), isAccepted: true)).Invariant);

    private static PartState Commit<TResult>(Func<Adder<TResult>> nextBuild, bool isAccepted)
    {
        var first = new ReplicatedState(Define(() => new Adder<Sum>(total => new(total))), Group, SessionLimits.Default);
        PartAnchor[] parts = [new("", new GroupId(2), default), new("", Group, default)];
        Apply(first, CommandKind.Prepare, TransactionCodec.Encode(new PartOrder(Part, default, [], ["5"u8.ToArray()], [.. parts])), isAccepted: false);
        Assert.Equal(PartState.Prepared, first.StateOf(Part));
        using var snapshot = new MemoryStream();
        using (ReplicatedStateCapture capture = first.Capture(default))
        {
            capture.WriteTo(snapshot);
        }

        snapshot.Position = 0;
        var next = ReplicatedState.Restore(Define(nextBuild), snapshot, out _);
        Apply(next, CommandKind.Finish, TransactionCodec.Encode(new FinishOrder(Part, default, IsCommitted: true, Now, default, "")), isAccepted);
        return next.StateOf(Part);
    }

    private static StateMachineDefinition Define<TResult>(Func<Adder<TResult>> create) => new StateMachineRegistry().Add("sum", create).Find("sum", keys: null, out _)!;

    private static void Apply(ReplicatedState state, CommandKind kind, byte[] payload, bool isAccepted)
    {
        var batch = new CommandBatchWriter();
        batch.Add(new CommandView { Kind = kind, Payload = payload, IsValidated = kind == CommandKind.Prepare });
        ResultDigester digester = state.NewDigester();
        digester.Begin(isAccepted);
        using var results = new AppliedBatch();
        state.ApplyExcept(new Coordinate(Group, ConfigEpoch.Founding, new LeaderEpoch(1), state.Applied.Index.Next), Now, batch.WrittenSpan, [], results, digester);
    }
}
