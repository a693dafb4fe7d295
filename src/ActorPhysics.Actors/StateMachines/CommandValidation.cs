using ActorPhysics.Core;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Decodes the payloads of a command and extracts their keys, without touching the state. See docs/design/bad-commands.md.</summary>
internal static class CommandValidation
{
    private const int LongestReason = 512;

    /// <summary>Whether commands of this kind bring new payloads to the machine.</summary>
    public static bool HasPayloads(CommandKind kind) => kind is CommandKind.User or CommandKind.Execute or CommandKind.Prepare;

    /// <summary>Whether an exception may come from this process and not from the payload. It must then not decide a replicated outcome.</summary>
    public static bool MayBeLocal(Exception fault) =>
        fault is InvariantViolationException or OutOfMemoryException or InsufficientExecutionStackException or IOException or TimeoutException
            or OperationCanceledException or TypeLoadException or TypeInitializationException or MissingMemberException or BadImageFormatException
        || (fault.InnerException is { } inner && MayBeLocal(inner));

    /// <summary>Why the machine cannot take the command; null when it can. Never throws.</summary>
    /// <param name="isInSpace">Outside a space, only the steps of transactions need keys.</param>
    public static string? Validate(IReplicatedStateMachine machine, in CommandView command, bool isInSpace)
    {
        string? reason = command.Kind switch
        {
            CommandKind.User => Validate(machine, command.Payload, isQuery: false, needsKey: isInSpace),
            CommandKind.Execute or CommandKind.Prepare => ValidatePart(machine, command.Payload),
            _ => null,
        };
        return reason switch
        {
            "" => "The payload cannot be decoded.",
            { Length: > LongestReason } => reason[..LongestReason],
            _ => reason,
        };
    }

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
