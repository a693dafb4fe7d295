using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Machines;

/// <summary>Runs a typed machine that opted in to being divided.</summary>
internal sealed class PartitionedTypedStateMachine<TCommand, TResult, TQuery, TAnswer>(
    StateMachine<TCommand, TResult, TQuery, TAnswer> machine,
    IPartitioned<TCommand, TQuery> partitioned,
    StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs,
    TypedStateMachine<TCommand, TResult, TQuery, TAnswer>? whole = null) : IPartitionedStateMachine, ITransactionalStateMachine, IPayloadValidator, IMachineWrapper
{
    private readonly TypedStateMachine<TCommand, TResult, TQuery, TAnswer> _whole = whole ?? new(machine, codecs);

    public MachineTraits Traits => _whole.Traits;

    public object Instance => machine;

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result) => _whole.Apply(context, command, result);

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => _whole.Query(query, answer);

    public string? ValidateCommand(ReadOnlySpan<byte> command) => _whole.ValidateCommand(command);

    public string? ValidateQuery(ReadOnlySpan<byte> query) => _whole.ValidateQuery(query);

    public IStateCapture Capture() => _whole.Capture();

    public void Restore(Stream snapshot) => _whole.Restore(snapshot);

    public IReplicatedStateMachine? Fork() =>
        machine is ITransactional<TCommand, TResult, TQuery, TAnswer> transactional && transactional.Fork() is var fork && fork is IPartitioned<TCommand, TQuery> divided
            ? new PartitionedTypedStateMachine<TCommand, TResult, TQuery, TAnswer>(fork, divided, codecs, _whole.Around(fork))
            : null;

    public string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result) => _whole.ObjectionIn(command, result);

    public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) => _whole.MayRead(query, key);

    public bool TryGetKey(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> key)
    {
        SpaceKey? found = TryDecode(_whole.Commands, command, out TCommand? decoded) ? partitioned.KeyOfCommand(decoded) : null;
        key = found.GetValueOrDefault().Bytes;
        return found is not null;
    }

    public bool TryGetQueryKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key)
    {
        SpaceKey? found = TryDecode(_whole.Queries, query, out TQuery? decoded) ? partitioned.KeyOfQuery(decoded) : null;
        key = found.GetValueOrDefault().Bytes;
        return found is not null;
    }

    public IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        using var json = new JsonContextScope(codecs.Context);
        return partitioned.Partition(range, kind);
    }

    public void Absorb(Stream part)
    {
        using var json = new JsonContextScope(codecs.Context);
        partitioned.Absorb(part);
    }

    public SpaceKey? MiddleKey(KeyRange range) => partitioned.MiddleKey(range);

    private static bool TryDecode<T>(PayloadDecoder<T> decoder, ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out T? value) =>
        decoder.TryPeek(bytes, out value, out _) && value is not null;
}
