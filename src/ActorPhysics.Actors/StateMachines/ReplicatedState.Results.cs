using ActorPhysics.Actors.StateMachines.Results;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>Digests of what entries result in. See docs/design/deployments.md.</content>
public sealed partial class ReplicatedState
{
    private const int MaxNamedTypes = 5;

    // Of the entry that is being applied; null if it has no digest.
    private ResultDigester? _digester;

    internal ResultDigester NewDigester() => new(Traits.ResultNames);

    /// <summary>The types of the commands that an entry has for the machine, for a message.</summary>
    internal string CommandTypesIn(ReadOnlySpan<byte> commands)
    {
        var types = new List<string>();
        for (var reader = new CommandBatchReader(commands); reader.TryRead(out CommandView command);)
        {
            if (command.Kind == CommandKind.User)
            {
                types.Add(TypeOf(command.Payload));
            }
            else if (CommandValidation.HasPayloads(command.Kind) && TransactionCodec.TryDecode(command.Payload, out PartOrder? part))
            {
                types.AddRange(part.Commands.Select(step => $"{TypeOf(step.Span)} in a transaction").DefaultIfEmpty("the checks of a transaction"));
            }
            else if (ReachesMachine(command.Kind))
            {
                types.Add("the end of a transaction");
            }
        }

        return string.Join(", ", types.Distinct().Take(MaxNamedTypes));
    }

    private static bool ReachesMachine(CommandKind kind) => CommandValidation.HasPayloads(kind) || kind is CommandKind.Finish or CommandKind.Conclude;

    private string TypeOf(ReadOnlySpan<byte> command)
    {
        try
        {
            return Traits.CommandType?.Invoke(command) ?? "a command";
        }
        catch (Exception fault) when (fault is not Core.InvariantViolationException)
        {
            return "a command";
        }
    }

    private void DigestOutcome(in CommandView command, in AppliedCommand outcome)
    {
        if (_digester is null || !ReachesMachine(command.Kind))
        {
            return;
        }

        _digester.AddOutcome(outcome.Status, outcome.Repeated);

        // A repeated result may be that of an earlier build, and the desk adds those of transactions.
        if (command.Kind == CommandKind.User && outcome is { Status: Protocol.Sessions.CommandStatus.Applied, Repeated: false })
        {
            _digester.AddResult(outcome.Result);
        }
    }
}
