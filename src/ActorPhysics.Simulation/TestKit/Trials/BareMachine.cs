using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>An instance of the machine, called directly. A new one that only ever applies commands is the reference of a trial.</summary>
internal sealed class BareMachine(StateMachineDefinition definition, IReplicatedStateMachine machine)
{
    private readonly List<(ApplyContext Context, byte[] Command)> _applied = [];

    public BareMachine(StateMachineDefinition definition)
        : this(definition, definition.Create())
    {
    }

    public IReplicatedStateMachine Machine => machine;

    public TrialOutcome Apply(in ApplyContext context, byte[] command)
    {
        _applied.Add((context, command));
        var effects = new EffectBuffer();
        var result = new ArrayBufferWriter<byte>();
        try
        {
            return machine.Apply(context with { Effects = effects }, command, result) != MachineOutcome.Done
                ? new TrialOutcome(CommandStatus.Refused, result.WrittenSpan.ToArray(), [])
                : result.WrittenCount > SessionLimits.Default.MaxResultBytes ? new TrialOutcome(CommandStatus.ResultTooLarge, [], effects.Emitted)
                : new TrialOutcome(CommandStatus.Applied, result.WrittenSpan.ToArray(), effects.Emitted);
        }
        catch (UnencodableResultException)
        {
            return new TrialOutcome(CommandStatus.ResultTooLarge, [], effects.Emitted);
        }
    }

    public TrialOutcome Ask(DrawnOperation query)
    {
        var answer = new ArrayBufferWriter<byte>();
        try
        {
            bool isAnswered = machine.Query(query.Payload, answer) == MachineOutcome.Done;
            return new TrialOutcome(isAnswered ? CommandStatus.Applied : CommandStatus.Refused, answer.WrittenSpan.ToArray(), []);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // A query may throw: it is refused, and the state goes on.
            return new TrialOutcome(CommandStatus.Refused, Encoding.UTF8.GetBytes(fault.GetType().Name), []);
        }
    }

    /// <summary>A new instance that has applied the same commands: a copy that relies on neither Fork nor Capture.</summary>
    public BareMachine Replayed()
    {
        var copy = new BareMachine(definition);
        _applied.ForEach(each => copy.Apply(each.Context, each.Command));
        return copy;
    }

    public IStateCapture Capture() => definition.Verifier.Capture(machine);

    public Payload Write(IStateCapture capture)
    {
        using CaptureScope scope = definition.Verifier.Enter();
        using var bytes = new MemoryStream();
        capture.WriteTo(bytes);
        return new Payload(CommandStatus.Applied, bytes.ToArray());
    }

    /// <summary>What the machine captures now.</summary>
    public Payload State()
    {
        using IStateCapture capture = Capture();
        return Write(capture);
    }
}
