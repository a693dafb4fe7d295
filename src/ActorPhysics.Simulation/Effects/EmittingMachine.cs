using System.Buffers;
using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines;

namespace ActorPhysics.Simulation.Effects;

/// <summary>
/// Lets a share of the commands of any machine ask for something in the outside world; everything else is the machine's own. What is asked for follows from the
/// command's bytes alone.
/// </summary>
internal class EmittingMachine(IReplicatedStateMachine machine, int percent) : IReplicatedStateMachine, IMachineWrapper
{
    /// <summary>A typed machine keeps its versions.</summary>
    public MachineTraits Traits => (machine as IMachineWrapper)?.Traits ?? new(Quota: null, Versions: null, IsCanonical: false);

    public object Instance => (machine as IMachineWrapper)?.Instance ?? this;

    /// <summary>Of a hundred commands, so many have effects.</summary>
    protected int Percent => percent;

    public const string Destination = "world";
    private const int OrderingKeys = 3;

    /// <summary>A machine of the same name whose commands have effects, so many in a hundred.</summary>
    public static StateMachineDefinition Around(StateMachineDefinition definition, int percent) => percent == 0
        ? definition
        : new StateMachineDefinition(definition.Name, definition.Version, () => definition.Create() is IPartitionedStateMachine partitioned
            ? new Partitioned(partitioned, percent)
            : new EmittingMachine(definition.Create(), percent));

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        MachineOutcome outcome = machine.Apply(context, command, result);
        ulong drawn = XxHash3.HashToUInt64(command);
        if (outcome == MachineOutcome.Done && drawn % 100 < (ulong)percent)
        {
            int count = 1 + (int)((drawn >> 8) % 2);
            string key = (drawn >> 16) % 3 == 0 ? "" : $"o{(drawn >> 24) % OrderingKeys}";
            for (int i = 0; i < count; i++)
            {
                context.Emit(Destination, key, Encoding.UTF8.GetBytes($"{drawn:x16} {i}"));
            }
        }

        return outcome;
    }

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => machine.Query(query, answer);

    public IStateCapture Capture() => machine.Capture();

    public void Restore(Stream snapshot) => machine.Restore(snapshot);

    private sealed class Partitioned(IPartitionedStateMachine machine, int percent) : EmittingMachine(machine, percent), IPartitionedStateMachine, ITransactionalStateMachine
    {
        private readonly IPartitionedStateMachine _machine = machine;
        private readonly ITransactionalStateMachine? _transactional = machine as ITransactionalStateMachine;

        public IReplicatedStateMachine? Fork() => _transactional?.Fork() is IPartitionedStateMachine fork ? new Partitioned(fork, Percent) : null;

        public bool TryRemember(ReadOnlySpan<byte> key, out object? held)
        {
            held = null;
            return _transactional is not null && _transactional.TryRemember(key, out held);
        }

        public void PutBack(ReadOnlySpan<byte> key, object? held) => _transactional!.PutBack(key, held);

        public string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result) => _transactional?.ObjectionIn(command, result);

        public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) => _transactional is null || _transactional.MayRead(query, key);

        public bool TryGetKey(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> key) => _machine.TryGetKey(command, out key);

        public bool TryGetQueryKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key) => _machine.TryGetQueryKey(query, out key);

        public IStateCapture Partition(KeyRange range, ShardingKind kind) => _machine.Partition(range, kind);

        public void Absorb(Stream part) => _machine.Absorb(part);

        public SpaceKey? MiddleKey(KeyRange range) => _machine.MiddleKey(range);
    }
}
