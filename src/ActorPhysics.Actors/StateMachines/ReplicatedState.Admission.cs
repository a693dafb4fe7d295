using ActorPhysics.Actors.StateMachines.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>What a leader asks about a command before it logs it. None of this changes the state.</content>
public sealed partial class ReplicatedState
{
    private PartJudge? _judge;
    private MachineTraits? _traits;

    private PartJudge Judge => _judge ??= new PartJudge(Definition, _machine, TakeEffects);

    private MachineTraits Traits => _traits ??= MachineTraits.Of(_machine);

    /// <summary>Whether replicas may be able to compare this state; <see cref="Inspection.StateContent"/> has the last word.</summary>
    internal bool IsComparable => !IsLogOnly && (Traits.IsCanonical || Definition.CreateOnStore is not null || Definition.Verifier.UsesJson);

    /// <summary>The machine's own estimate, plus the ranges in transit; null if it gives none or throws. The size of a snapshot then stands in.</summary>
    internal long? SizeBytes
    {
        get
        {
            try
            {
                return Traits.Quota?.SizeBytes + (_keys?.TransitBytes ?? 0);
            }
            catch (Exception fault) when (fault is not Core.InvariantViolationException)
            {
                return null;
            }
        }
    }

    /// <summary>Whether a plain command or a part may make the state larger. A retry that only fetches its recorded outcome does not.</summary>
    internal bool MayGrow(in CommandView command)
    {
        if (command.Kind == CommandKind.User)
        {
            return !_sessions.HasOutcome(command.Session, command.Sequence) && MayGrow(command.Payload);
        }

        return TransactionCodec.TryDecode(command.Payload, out PartOrder? part) && StateOf(part.Id) == PartState.Unknown && part.Commands.Any(step => MayGrow(step.Span));
    }

    // A command for another shard must get its redirect.
    private bool MayGrow(ReadOnlySpan<byte> command)
    {
        try
        {
            return (_keys is null || (Judge.TryGetKey(command, out ReadOnlySpan<byte> key) && _keys.Owns(key))) && (Traits.Quota?.MayGrow(command) ?? true);
        }
        catch (Exception fault) when (fault is not Core.InvariantViolationException)
        {
            return true;
        }
    }

    /// <summary>The machine version that a plain command or a part needs.</summary>
    internal int VersionOf(in CommandView command)
    {
        if (Traits.Versions is not { } versions)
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
    internal CommandView ForLog(CommandView command)
    {
        if (_machine is not IPayloadValidator || !CommandValidation.HasPayloads(command.Kind))
        {
            return command with { IsValidated = command.Kind == CommandKind.TakeIn && MayUseJson };
        }

        if (AwaitsRaise && Traits.Versions is IRequestTrimmer trimmer)
        {
            command = command with { Payload = command.Kind == CommandKind.User ? trimmer.TrimCommand(command.Payload.ToArray()).Span : Trimmed(command.Payload, trimmer) };
        }

        return command with { IsValidated = true };
    }

    private static ReadOnlySpan<byte> Trimmed(ReadOnlySpan<byte> payload, IRequestTrimmer trimmer) => !TransactionCodec.TryDecode(payload, out PartOrder? part) ? payload
        : TransactionCodec.Encode(part with
        {
            Commands = [.. part.Commands.Select(trimmer.TrimCommand)],
            Checks = [.. part.Checks.Select(check => check with { Query = trimmer.TrimQuery(check.Query) })],
        });

    internal PartState StateOf(TransactionPartId part) => Transactions?.StateOf(part, Time, out _, out _) ?? PartState.Unknown;

    internal bool IsWriteLocked(SpaceKey[] keys) => Array.Exists(keys, key => Transactions?.WriterOf(key.Bytes) is not null);

    /// <summary>The key of a plain command, or no keys if it may change any. Null when the command fails whatever is locked.</summary>
    internal PartKeys? KeysOf(ReadOnlySpan<byte> command)
    {
        try
        {
            return Judge.TryGetKey(command, out ReadOnlySpan<byte> key) ? new PartKeys([new SpaceKey([.. key])], [])
                : _keys is null ? new PartKeys([], [])
                : null;
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <summary>The keys of a part. Null when the part fails whatever is locked.</summary>
    internal PartKeys? KeysOf(PartOrder part, bool sharesKeys)
    {
        try
        {
            return Judge.FindKeys(part, out PartKeys keys, sharesKeys) is null ? keys : null;
        }
        catch (Exception)
        {
            return null;
        }
    }
}
