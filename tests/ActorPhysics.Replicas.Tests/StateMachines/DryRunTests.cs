using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class DryRunTests
{
    private static readonly GroupId Group = new(1);
    private static readonly SpaceKey Key = SpaceKey.OfText("k");
    private static readonly LogTime Now = new(1_000);

    private readonly ReplicatedState _state;

    public DryRunTests()
    {
        Assert.True(new StateMachineRegistry().Add("divider", () => new Divider()).TryGet("divider", out StateMachineDefinition? definition));
        _state = new ReplicatedState(definition, Group, SessionLimits.Default);
    }

    [Fact]
    public void A_key_that_throws_matters_only_under_locks_and_halts_once_logged()
    {
        var command = new CommandView { Kind = CommandKind.User, Payload = "-1"u8 };
        Assert.Null(_state.Commands.DryRun(command, out _));
        Apply(command);
        Apply(Part(CommandKind.Prepare, name: 1, hasCheck: false));

        Assert.Contains("negative", _state.Commands.DryRun(command, out _), StringComparison.Ordinal);
        Assert.Throws<InvariantViolationException>(() => Apply(new CommandView { Kind = CommandKind.User, Payload = "-1"u8 }));
        Assert.NotNull(_state.FailedCommand);
    }

    [Fact]
    public void A_check_that_throws_fails_the_dry_run_unless_its_part_has_voted_and_halts_once_logged()
    {
        Apply(Part(CommandKind.Execute, name: 1));
        Apply(new CommandView { Kind = CommandKind.User, Payload = "0"u8 });

        Assert.Null(_state.Commands.DryRun(Part(CommandKind.Execute, name: 1), out _));
        string? failure = _state.Commands.DryRun(Part(CommandKind.Execute, name: 2), out bool isUndecided);
        Assert.Contains(nameof(DivideByZeroException), failure, StringComparison.Ordinal);
        Assert.False(isUndecided);
        Assert.Throws<InvariantViolationException>(() => Apply(Part(CommandKind.Execute, name: 2)));
        Assert.NotNull(_state.FailedCommand);
    }

    [Fact]
    public void A_check_that_throws_on_a_locked_key_is_undecided()
    {
        Apply(new CommandView { Kind = CommandKind.User, Payload = "0"u8 });
        Apply(Part(CommandKind.Prepare, name: 1, hasCheck: false));

        Assert.NotNull(_state.Commands.DryRun(Part(CommandKind.Execute, name: 2), out bool isUndecided));
        Assert.True(isUndecided);
    }

    private static CommandView Part(CommandKind kind, uint name, bool hasCheck = true)
    {
        byte[] two = "2"u8.ToArray();
        var order = new PartOrder(
            new TransactionPartId(new TransactionId(Now, name), default), Key, hasCheck ? [new TransactionCheck(two, two)] : [], [two],
            kind == CommandKind.Prepare ? [new PartAnchor("", Group, Key), new PartAnchor("", new GroupId(2), Key)] : []);
        return new CommandView { Kind = kind, Payload = TransactionCodec.Encode(order) };
    }

    private void Apply(in CommandView command)
    {
        var batch = new CommandBatchWriter();
        batch.Add(command);
        _state.ApplyCommands(new Coordinate(Group, ConfigEpoch.Founding, new LeaderEpoch(1), _state.Applied.Index.Next), Now, batch.WrittenSpan, new AppliedBatch());
    }

    private sealed class Divider : StateMachine<int, int, int, int>, IPartitioned<int, int>
    {
        private int _divisor = 1;

        public override int Apply(in ApplyContext context, int command) => _divisor = command;

        public override int Query(int query) => query / _divisor;

        public override IStateCapture Capture() => StateCapture.Json(_divisor);

        public override void Restore(Stream snapshot) => _divisor = StateCapture.ReadJson<int>(snapshot);

        public SpaceKey? KeyOfCommand(int command) => command < 0 ? throw new FormatException("negative") : Key;

        public SpaceKey? KeyOfQuery(int query) => Key;

        public IStateCapture Partition(KeyRange range, ShardingKind kind) => throw new NotSupportedException();

        public void Absorb(Stream part) => throw new NotSupportedException();

        public SpaceKey? MiddleKey(KeyRange range) => null;
    }
}
