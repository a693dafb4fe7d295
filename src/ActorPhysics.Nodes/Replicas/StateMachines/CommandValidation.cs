using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>Decodes the payloads of a command and extracts their keys, without touching the state. See docs/design/bad-commands.md.</summary>
internal static class CommandValidation
{
    private const int LongestReason = 512;

    /// <summary>Whether commands of this kind bring new payloads to the machine.</summary>
    public static bool HasPayloads(CommandKind kind) => kind is CommandKind.User or CommandKind.Execute or CommandKind.Prepare;

    /// <summary>Whether commands of this kind may make the machine apply something.</summary>
    public static bool ReachesMachine(CommandKind kind) => HasPayloads(kind) || kind is CommandKind.Finish or CommandKind.Conclude;

    /// <summary>Why the machine cannot take the command; null when it can. Never throws.</summary>
    /// <param name="needsKey">Whether a plain command needs a key. The steps of transactions always do.</param>
    public static string? Validate(IReplicatedStateMachine machine, in CommandView command, bool needsKey)
    {
        string? reason = command.Kind switch
        {
            CommandKind.User => Validate(machine, command.Payload, isQuery: false, needsKey),
            CommandKind.Execute or CommandKind.Prepare when machine is IAppendOnlyMachine appending => appending.TransactionRefusal,
            CommandKind.Execute or CommandKind.Prepare => ValidatePart(machine, command.Payload),
            _ => null,
        };
        return reason is "" ? "The payload cannot be decoded." : Shorten(reason);
    }

    public static string? Shorten(string? reason) => reason is { Length: > LongestReason } ? reason[..LongestReason] : reason;

    private static string? ValidatePart(IReplicatedStateMachine machine, ReadOnlySpan<byte> payload)
    {
        if (!TransactionCodec.TryDecode(payload, out PartOrder? part))
        {
            return "The transaction cannot be decoded.";
        }

        string? reason = null;
        foreach (ReadOnlyMemory<byte> command in part.Commands)
        {
            reason ??= Validate(machine, command.Span, isQuery: false, needsKey: true);
        }

        foreach (TransactionCheck check in part.Checks)
        {
            reason ??= Validate(machine, check.Query.Span, isQuery: true, needsKey: true);
        }

        return reason;
    }

    private static string? Validate(IReplicatedStateMachine machine, ReadOnlySpan<byte> payload, bool isQuery, bool needsKey)
    {
        string step = "Decoding";
        try
        {
            if (machine is IPayloadValidator validator && (isQuery ? validator.ValidateQuery(payload) : validator.ValidateCommand(payload)) is { } reason)
            {
                return reason;
            }

            if (needsKey && machine is IPartitionedStateMachine partitioned)
            {
                // Only an exception matters here: every replica refuses a payload that has no key.
                step = "Finding the key of";
                _ = isQuery ? partitioned.TryGetQueryKey(payload, out _) : partitioned.TryGetKey(payload, out _);
            }

            return null;
        }
        catch (Exception fault)
        {
            return $"{step} the {(isQuery ? "query" : "command")} failed: {fault.GetType().Name}: {fault.Message}";
        }
    }
}
