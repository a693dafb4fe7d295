using System.Text;
using ActorPhysics.Actors.StateMachines.Transactions;
using ActorPhysics.Actors.Stores;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Actors.StateMachines;

/// <content>Commands that the machine cannot decode or apply. See docs/design/bad-commands.md.</content>
public sealed partial class ReplicatedState
{
    // Replicated state: the text must not change between versions.
    private const string QuarantineReason = "An operator quarantined the command because the state machine failed on it. It had no effect.";

    /// <summary>The command that broke this state, if it is one that can be quarantined.</summary>
    internal CommandPlace? FailedCommand { get; private set; }

    /// <summary>Why the machine cannot decode the command, or cannot hand out its keys; null when it can.</summary>
    internal string? Validate(in CommandView command) => command.Kind == CommandKind.HandOut
        ? LossOnHandOut(command, Time)
        : CommandValidation.Validate(_machine, command, needsKey: _keys is not null);

    /// <inheritdoc cref="Handoffs.KeyDesk.LossOnHandOut"/>
    internal string? LossOnHandOut(in CommandView command, LogTime now) => _keys?.LossOnHandOut(command.Payload, now);

    /// <summary>
    /// Runs the read-only steps of a valid command on the current state, and says why one threw; null when none did. Only for a command that is not logged yet.
    /// </summary>
    /// <param name="isUndecided">The steps read a key that a prepared transaction writes, so they may succeed once it has ended.</param>
    internal string? DryRun(in CommandView command, out bool isUndecided)
    {
        isUndecided = false;
        TransactionTable? table = _transactions?.Table;
        if (command.Kind == CommandKind.User)
        {
            return _keys is null && table is { HasLocks: true } ? CommandValidation.Validate(_machine, command, needsKey: true) : null;
        }

        // A retry gets the recorded vote.
        if (!CommandValidation.HasPayloads(command.Kind) || !TransactionCodec.TryDecode(command.Payload, out PartOrder? part) || StateOf(part.Id) != PartState.Unknown)
        {
            return null;
        }

        bool needsCopy = part.Commands.Length > (command.Kind == CommandKind.Prepare ? 0 : 1) && _machine is not BuiltIn.KvMachine && Definition.Disk is null;
        return (part.Checks.Length > 0 ? DryRunChecks(part, table, out isUndecided) : null) ?? (needsCopy ? DryRunCopy(part) : null);
    }

    private string? DryRunCopy(PartOrder part)
    {
        try
        {
            Judge.RequireCopy(part);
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
            if (Judge.FindKeys(part, out PartKeys keys) is null && keys.Written.Concat(keys.Read).All(key => _keys is null || _keys.Owns(key.Bytes)))
            {
                isUndecided = keys.Written.Concat(keys.Read).Any(key => table?.WriterOf(key.Bytes) is not null);
                _ = Judge.Check(part);
            }

            return null;
        }
        catch (Exception fault) when (fault is not InvariantViolationException { Invariant: StateDatabase.Usable })
        {
            return CommandValidation.Shorten($"A check of the transaction failed: {fault.GetType().Name}: {fault.Message}");
        }
    }

    private void ApplyOrHalt(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        try
        {
            ApplyCommand(context, command, results);
        }
        catch (InvariantViolationException fault) when (fault.Invariant == "StateMachineTotal" && CommandValidation.HasPayloads(command.Kind))
        {
            FailedCommand = new CommandPlace(context.Coordinate, context.Ordinal);
            RequireDecodable(context, command);
            throw;
        }

        // A plain command that took effect was decoded. The status of a transaction does not show whether its steps were.
        if (command.IsValidated && (command.Kind != CommandKind.User || results[context.Ordinal] is { Repeated: false, Status: not CommandStatus.Applied }))
        {
            RequireDecodable(context, command);
        }
    }

    /// <summary>The refusal is recorded in the session or the transaction table, so a retry gets it too and does not reach the machine.</summary>
    private void RefuseQuarantined(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        var place = new CommandPlace(context.Coordinate, context.Ordinal);
        int start = results.Results.Count;
        results.Results.Write(Encoding.UTF8.GetBytes(QuarantineReason).AsSpan(0, Math.Min(QuarantineReason.Length, _sessions.Limits.MaxResultBytes)));
        if (command.Kind != CommandKind.User)
        {
            OpenTransactions().Abort(context, command.Payload, _keys, QuarantineReason);
        }
        else if (!command.Session.IsNone && _sessions.Admit(command.Session, command.Sequence, command.CompletedThrough).Decision == SessionDecision.Execute)
        {
            _sessions.Record(command.Sequence, CommandStatus.Refused, place, results.Results.WrittenSpan[start..]);
        }

        results.Add(CommandStatus.Refused, place, repeated: false, start);
    }

    private void RequireDecodable(in ApplyContext context, in CommandView command)
    {
        if (Validate(command) is { } reason)
        {
            FailedCommand = new CommandPlace(context.Coordinate, context.Ordinal);
            throw Broken("EntryDecodable", $"state machine '{Definition.Name}' cannot decode the logged command {context.Coordinate}#{context.Ordinal}: {reason}");
        }
    }

    private void RequireNext(Coordinate at)
    {
        if (at.Group != Applied.Group || at.Index != Applied.Index.Next)
        {
            throw Broken("ContiguousApply", $"entry {at} does not follow {Applied}");
        }
    }

    private void RequireSound()
    {
        if (_broken is not null)
        {
            throw _broken;
        }
    }

    private InvariantViolationException Broken(string invariant, string detail) => _broken = new InvariantViolationException(invariant, detail);

    /// <summary>A machine must not throw; a broken invariant that it met has a name of its own.</summary>
    private InvariantViolationException BrokenBy(Exception fault, string threwOn) =>
        _broken = fault as InvariantViolationException ?? new InvariantViolationException("StateMachineTotal", $"state machine '{Definition.Name}' {threwOn}{fault}");
}
