using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Upgrade;

namespace ActorPhysics.Machines;

/// <summary>Runs a typed machine at the level of bytes: decodes, applies, encodes. A command that does not decode never reaches the machine.</summary>
internal sealed class TypedStateMachine<TCommand, TResult, TQuery, TAnswer>(
    StateMachine<TCommand, TResult, TQuery, TAnswer> machine, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs)
    : ITransactionalStateMachine, IPayloadValidator, IMachineWrapper
{
    private readonly ITransactional<TCommand, TResult, TQuery, TAnswer>? _transactional = machine as ITransactional<TCommand, TResult, TQuery, TAnswer>;

    public PayloadDecoder<TCommand> Commands { get; private init; } = new(codecs.Command);

    public PayloadDecoder<TQuery> Queries { get; private init; } = new(codecs.Query);

    public MachineTraits Traits => MachineTraits.OfTyped(machine, Commands, Queries) with
    {
        ResultNames = JsonMemberNames.Of(codecs.Result),
        CommandType = command => Commands.TryPeek(command, out TCommand? decoded, out _) ? decoded?.GetType().Name : null,
    };

    public object Instance => machine;

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (!Commands.TryTake(command, out TCommand? decoded, out string? refusal))
        {
            return Refuse(refusal, result);
        }

        TResult value = machine.Apply(context, decoded);
        try
        {
            codecs.Result.Encode(value, result);
            return MachineOutcome.Done;
        }
        catch (Exception fault) when (fault is not (InvariantViolationException or OutOfMemoryException))
        {
            throw Unencodable(value, fault);
        }
    }

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
    {
        if (!Queries.TryTake(query, out TQuery? decoded, out string? refusal))
        {
            // Only a transaction replicates the refusal of a query.
            return Refuse(LossyEncodingScope.IsActive ? refusal : ValidateQuery(query) ?? refusal, answer);
        }

        codecs.Answer.Encode(machine.Query(decoded), answer);
        return MachineOutcome.Done;
    }

    public string? ValidateCommand(ReadOnlySpan<byte> command) =>
        !Commands.TryPeek(command, out TCommand? decoded, out string? refusal) ? refusal ?? ""
        : decoded is null ? "The command is null."
        : null;

    public string? ValidateQuery(ReadOnlySpan<byte> query) => Queries.TryPeek(query, out _, out string? refusal) ? null : refusal ?? "";

    public IStateCapture Capture()
    {
        using var json = new JsonContextScope(codecs.Context);
        return machine.Capture();
    }

    public void Restore(Stream snapshot)
    {
        using var json = new JsonContextScope(codecs.Context);
        machine.Restore(snapshot);
    }

    public IReplicatedStateMachine? Fork() => _transactional?.Fork() is { } fork ? Around(fork) : null;

    /// <summary>Wraps a fork, which finds the payloads that this instance has decoded.</summary>
    public TypedStateMachine<TCommand, TResult, TQuery, TAnswer> Around(StateMachine<TCommand, TResult, TQuery, TAnswer> fork) =>
        new(fork, codecs) { Commands = Commands, Queries = Queries };

    public string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result) =>
        _transactional is not null && codecs.Result.TryDecode(result, out TResult? decoded, out _) ? _transactional.ObjectionIn(decoded) : null;

    /// <summary>Nobody can tell, so every such query waits.</summary>
    public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) => true;

    private UnencodableResultException Unencodable(TResult result, Exception fault) => new(fault, () => _transactional?.ObjectionIn(result));

    private static MachineOutcome Refuse(string refusal, IBufferWriter<byte> output)
    {
        output.Write(Encoding.UTF8.GetBytes(refusal));
        return MachineOutcome.Refused;
    }
}
