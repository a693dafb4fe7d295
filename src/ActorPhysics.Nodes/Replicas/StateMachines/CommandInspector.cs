using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines.Upgrade;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>What a leader asks about a command before it logs it. None of this changes the state. See docs/design/bad-commands.md.</summary>
internal sealed class CommandInspector(StateContents state)
{
    private const int MaxNamedTypes = 5;

    /// <summary>Why the machine cannot decode the command, or cannot hand out its keys; null when it can.</summary>
    public string? Validate(in CommandView command) => command.Kind == CommandKind.HandOut
        ? LossOnHandOut(command, state.Time)
        : CommandValidation.Validate(state.Machine, command, needsKey: state.Keys is not null);

    /// <inheritdoc cref="Handoffs.KeyDesk.LossOnHandOut"/>
    public string? LossOnHandOut(in CommandView command, LogTime now) => state.Keys?.LossOnHandOut(command.Payload, now);

    /// <summary>
    /// Runs the read-only steps of a valid command on the current state, and says why one threw; null when none did. Only for a command that is not logged yet.
    /// </summary>
    /// <param name="isUndecided">The steps read a key that a prepared transaction writes, so they may succeed once it has ended.</param>
    public string? DryRun(in CommandView command, out bool isUndecided)
    {
        isUndecided = false;
        TransactionTable? table = state.Desk?.Table;
        if (command.Kind == CommandKind.User)
        {
            return state.Keys is null && table is { HasLocks: true } ? CommandValidation.Validate(state.Machine, command, needsKey: true) : null;
        }

        // A retry gets the recorded vote.
        if (!CommandValidation.HasPayloads(command.Kind) || !TransactionCodec.TryDecode(command.Payload, out PartOrder? part)
            || state.StateOf(part.Id) != PartState.Unknown)
        {
            return null;
        }

        bool needsCopy = part.Commands.Length > (command.Kind == CommandKind.Prepare ? 0 : 1)
            && state.Definition is { IsBuiltIn: false, Disk: null };
        return (part.Checks.Length > 0 ? DryRunChecks(part, table, out isUndecided) : null) ?? (needsCopy ? DryRunCopy(part) : null);
    }

    /// <summary>Whether a plain command or a part may make the state larger. A retry that only fetches its recorded outcome does not.</summary>
    public bool MayGrow(in CommandView command)
    {
        if (command.Kind == CommandKind.User)
        {
            return !state.Sessions.HasOutcome(command.Session, command.Sequence) && MayGrow(command.Payload);
        }

        return TransactionCodec.TryDecode(command.Payload, out PartOrder? part) && state.StateOf(part.Id) == PartState.Unknown
            && part.Commands.Any(step => MayGrow(step.Span));
    }

    /// <summary>The machine version that a plain command or a part needs.</summary>
    public int VersionOf(in CommandView command)
    {
        if (state.Traits.Versions is not { } versions)
        {
            return 1;
        }

        return command.Kind != CommandKind.User && TransactionCodec.TryDecode(command.Payload, out PartOrder? part)
            ? part.Commands.Select(step => versions.VersionOfCommand(step.Span)).Concat(part.Checks.Select(check => versions.VersionOfQuery(check.Query.Span))).Append(1).Max()
            : versions.VersionOfCommand(command.Payload);
    }

    /// <summary>
    /// A valid command as it is logged. While replicas may run an earlier version, it goes without what they may not know, whichever client wrote it.
    /// </summary>
    public CommandView ForLog(CommandView command)
    {
        if (state.Machine is not IPayloadValidator || !CommandValidation.HasPayloads(command.Kind))
        {
            return command with { IsValidated = command.Kind == CommandKind.TakeIn && !state.Definition.IsBuiltIn };
        }

        if (state.AwaitsRaise && state.Traits.Versions is IRequestTrimmer trimmer)
        {
            command = command with { Payload = command.Kind == CommandKind.User ? trimmer.TrimCommand(command.Payload.ToArray()).Span : Trimmed(command.Payload, trimmer) };
        }

        return command with { IsValidated = true };
    }

    /// <summary>Whether another group owns a command's key. If so, <paramref name="refusal"/> says which.</summary>
    public bool IsForAnotherShard(ReadOnlySpan<byte> command, PooledBuffer refusal) =>
        state.Keys?.Refuse(command, refusal) == CommandStatus.WrongShard;

    public bool IsWriteLocked(SpaceKey[] keys) => Array.Exists(keys, key => state.Transactions?.WriterOf(key.Bytes) is not null);

    /// <summary>The key of a plain command, or no keys if it may change any. Null when the command fails whatever is locked.</summary>
    public PartKeys? KeysOf(ReadOnlySpan<byte> command)
    {
        try
        {
            if (!state.Judge.TryGetKey(command, out ReadOnlySpan<byte> key))
            {
                return state.Keys is null ? new PartKeys([], []) : null;
            }

            ImmutableArray<SpaceKey> written = [new SpaceKey([.. key])];
            return new PartKeys(written, []) { Entered = state.Judge.ScopesOf(written) };
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <summary>The keys of a part. Null when the part fails whatever is locked.</summary>
    public PartKeys? KeysOf(PartOrder part, bool sharesKeys)
    {
        try
        {
            return state.Judge.FindKeys(part, out PartKeys keys, sharesKeys) is null ? keys : null;
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <summary>The types of the commands that an entry has for the machine, for a message.</summary>
    public string TypesIn(ReadOnlySpan<byte> commands)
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
            else if (CommandValidation.ReachesMachine(command.Kind))
            {
                types.Add("the end of a transaction");
            }
        }

        return string.Join(", ", types.Distinct().Take(MaxNamedTypes));
    }

    private static ReadOnlySpan<byte> Trimmed(ReadOnlySpan<byte> payload, IRequestTrimmer trimmer) => !TransactionCodec.TryDecode(payload, out PartOrder? part) ? payload
        : TransactionCodec.Encode(part with
        {
            Commands = [.. part.Commands.Select(trimmer.TrimCommand)],
            Checks = [.. part.Checks.Select(check => check with { Query = trimmer.TrimQuery(check.Query) })],
        });

    // A command for another shard must get its redirect.
    private bool MayGrow(ReadOnlySpan<byte> command)
    {
        try
        {
            bool isOwn = state.Keys is null || (state.Judge.TryGetKey(command, out ReadOnlySpan<byte> key) && state.Keys.Owns(key));
            return isOwn && (state.Traits.Quota?.MayGrow(command) ?? true);
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return true;
        }
    }

    private string? DryRunCopy(PartOrder part)
    {
        try
        {
            state.Judge.RequireCopy(part);
            return null;
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return CommandValidation.Shorten($"The transaction needs a copy of the state, which failed: {fault.GetType().Name}: {fault.Message}");
        }
    }

    private string? DryRunChecks(PartOrder part, TransactionTable? table, out bool isUndecided)
    {
        isUndecided = false;
        try
        {
            using var lossy = new LossyEncodingScope(isActive: true);
            if (state.Judge.FindKeys(part, out PartKeys keys) is null
                && keys.Written.Concat(keys.Read).All(key => state.Keys is null || state.Keys.Owns(key.Bytes)))
            {
                isUndecided = keys.Written.Concat(keys.Read).Any(key => table?.WriterOf(key.Bytes) is not null);
                _ = state.Judge.Check(part);
            }

            return null;
        }
        catch (Exception fault) when (fault is not InvariantViolationException { Invariant: StateDatabase.Usable })
        {
            return CommandValidation.Shorten($"A check of the transaction failed: {fault.GetType().Name}: {fault.Message}");
        }
    }

    private string TypeOf(ReadOnlySpan<byte> command)
    {
        try
        {
            return state.Traits.CommandType?.Invoke(command) ?? "a command";
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return "a command";
        }
    }
}
