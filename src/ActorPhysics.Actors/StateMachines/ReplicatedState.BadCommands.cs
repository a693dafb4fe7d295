using ActorPhysics.Core;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Actors.StateMachines;

/// <content>Commands that the machine cannot decode or apply. See docs/design/bad-commands.md.</content>
public sealed partial class ReplicatedState
{
    /// <summary>Why the machine cannot decode the command, or cannot hand out its keys; null when it can.</summary>
    internal string? Validate(in CommandView command) => command.Kind == CommandKind.HandOut
        ? _keys?.LossOnHandOut(command.Payload, Time)
        : CommandValidation.Validate(_machine, command, isInSpace: _keys is not null);

    private void ApplyOrHalt(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        try
        {
            ApplyCommand(context, command, results);
        }
        catch (InvariantViolationException fault) when (fault.Invariant == "StateMachineTotal" && CommandValidation.HasPayloads(command.Kind))
        {
            RequireDecodable(context, command);
            throw;
        }

        // A plain command that took effect was decoded. The status of a transaction does not show whether its steps were.
        if (command.IsValidated && (command.Kind != CommandKind.User || results[context.Ordinal] is { Repeated: false, Status: not CommandStatus.Applied }))
        {
            RequireDecodable(context, command);
        }
    }

    private void RequireDecodable(in ApplyContext context, in CommandView command)
    {
        if (Validate(command) is { } reason)
        {
            throw Broken("EntryDecodable", $"state machine '{Definition.Name}' cannot decode the logged command {context.Coordinate}#{context.Ordinal}: {reason}");
        }
    }
}
