using System.Buffers;
using System.Text;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Runs a typed machine at the level of bytes: decodes, applies, encodes. A command that does not decode never reaches the machine.</summary>
internal sealed class TypedStateMachine<TCommand, TResult, TQuery, TAnswer>(
    StateMachine<TCommand, TResult, TQuery, TAnswer> machine, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs)
    : ITransactionalStateMachine, IPayloadValidator, IMachineWrapper
{
    private readonly ITransactional<TCommand, TResult, TQuery, TAnswer>? _transactional = machine as ITransactional<TCommand, TResult, TQuery, TAnswer>;

    public MachineTraits Traits => MachineTraits.OfTyped(machine, codecs.Command, codecs.Query);

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (!codecs.Command.TryDecode(command, out TCommand? decoded, out string? refusal))
        {
            return Refuse(refusal, result);
        }

        codecs.Result.Encode(machine.Apply(context, decoded), result);
        return MachineOutcome.Done;
    }

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
    {
        if (!codecs.Query.TryDecode(query, out TQuery? decoded, out string? refusal))
        {
            return Refuse(refusal, answer);
        }

        codecs.Answer.Encode(machine.Query(decoded), answer);
        return MachineOutcome.Done;
    }

    public string? ValidateCommand(ReadOnlySpan<byte> command) =>
        !codecs.Command.TryDecode(command, out TCommand? decoded, out string? refusal) ? refusal ?? ""
        : decoded is null ? "The command is null."
        : null;

    public string? ValidateQuery(ReadOnlySpan<byte> query) => codecs.Query.TryDecode(query, out _, out string? refusal) ? null : refusal ?? "";

    public IStateCapture Capture() => machine.Capture();

    public void Restore(Stream snapshot) => machine.Restore(snapshot);

    public IReplicatedStateMachine? Fork() =>
        _transactional?.Fork() is { } fork ? new TypedStateMachine<TCommand, TResult, TQuery, TAnswer>(fork, codecs) : null;

    public string? ObjectionIn(ReadOnlySpan<byte> command, ReadOnlySpan<byte> result) =>
        _transactional is not null && codecs.Result.TryDecode(result, out TResult? decoded, out _) ? _transactional.ObjectionIn(decoded) : null;

    /// <summary>Nobody can tell, so every such query waits.</summary>
    public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) => true;

    private static MachineOutcome Refuse(string refusal, IBufferWriter<byte> output)
    {
        output.Write(Encoding.UTF8.GetBytes(refusal));
        return MachineOutcome.Refused;
    }
}
