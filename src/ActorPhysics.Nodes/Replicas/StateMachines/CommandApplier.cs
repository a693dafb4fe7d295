using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Serialization.Upgrade;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines.Upgrade;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>Applies committed commands to a replicated state, each once in its session.</summary>
internal sealed class CommandApplier(StateContents state, CommandInspector inspector, GroupQueues queues)
{
    // Replicated state: the text must not change between versions.
    private const string QuarantineReason = "An operator quarantined the command because the state machine failed on it. It had no effect.";

    private readonly ControlCommands _control = new(state);

    /// <summary>The command that broke the state, if it is one that can be quarantined.</summary>
    public CommandPlace? FailedCommand { get; private set; }

    /// <param name="time">The time that the entry carries.</param>
    public void Apply(Coordinate at, LogTime time, ReadOnlySpan<byte> commands, ReadOnlySpan<EntryOrdinal> quarantined, AppliedBatch results)
    {
        var reader = new CommandBatchReader(commands);
        while (reader.TryRead(out CommandView command))
        {
            using var meter = StepMeter.Start(state, command.Kind);
            TakeSalt(command);

            // A transaction's commit, or what a handoff brings, may have moved the time on within the entry.
            ApplyContext context = ContextOf(at, reader.Ordinal);
            if (quarantined.Contains(reader.Ordinal))
            {
                RefuseQuarantined(context, command, results);
            }
            else if (command.Kind == CommandKind.RewindTime)
            {
                results.Add(_control.RewindTime(time), new CommandPlace(at, reader.Ordinal), repeated: false, results.Results.Count);
            }
            else
            {
                ApplyOrHalt(context, command, results);
            }

            queues.AdoptOutbox(context);
            DigestOutcome(command, results[reader.Ordinal]);
        }
    }

    private void TakeSalt(in CommandView command)
    {
        if (command.RenewsSalt)
        {
            state.Parts.Outbox.RenewSalt(command.EffectSalt, state.Transactions?.Prepared ?? []);
        }
        else
        {
            state.Parts.Outbox.OfferSalt(command.EffectSalt);
        }
    }

    private ApplyContext ContextOf(Coordinate at, EntryOrdinal ordinal) => new(at, ordinal, state.Time)
    {
        Effects = state.Parts.Outbox.Emitted,
        MachineVersion = state.MachineVersion,
        HighWater = state.Parts.Rewind.HighWater,
    };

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

    private void ApplyCommand(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        var place = new CommandPlace(context.Coordinate, context.Ordinal);
        int start = results.Results.Count;
        switch (command.Kind)
        {
            case CommandKind.User when command.Session.IsNone:
                CommandStatus status = TurnAway(context, command.Payload, results) ?? RunMachine(context, command.Payload, results);
                results.Add(status, place, repeated: false, start);
                break;
            case CommandKind.User:
                ApplyInSession(context, command, place, results);
                break;
            case CommandKind.OpenSession:
                results.Add(OpenSession(command.Nonce, place, results), place, repeated: false, start);
                break;
            case CommandKind.CloseSession:
                state.Sessions.Close(command.Session);
                results.Add(CommandStatus.Applied, place, repeated: false, start);
                break;
            case CommandKind.KeepAlive:
                bool alive = state.Sessions.KeepAlive(command.Session, command.CompletedThrough);
                results.Add(alive ? CommandStatus.Applied : CommandStatus.SessionExpired, place, repeated: false, start);
                break;
            case CommandKind.HandOut or CommandKind.TakeIn or CommandKind.Release:
                results.Add(_control.ObeyHandoff(context, command, results), place, repeated: false, start);
                break;
            case CommandKind.OfferRows or CommandKind.TakeRows:
                results.Add(_control.CopyRows(context, command, results), place, repeated: false, start);
                break;
            case CommandKind.Execute or CommandKind.Prepare or CommandKind.Finish or CommandKind.Probe or CommandKind.Settle or CommandKind.Close or CommandKind.Conclude:
                results.Add(CarryOut(context, command, results), place, repeated: false, start);
                break;
            case CommandKind.NoteTime or CommandKind.Quarantine:
                RunDueWork(context);
                results.Add(CommandStatus.Applied, place, repeated: false, start);
                break;
            case CommandKind.SettleOwed:
                results.Add(queues.Settle(context, command.Payload), place, repeated: false, start);
                break;
            case CommandKind.TrackWrites:
                results.Add(_control.TrackWrites(command.Payload, results.Results), place, repeated: false, start);
                break;
            case CommandKind.RaiseVersion:
                results.Add(_control.RaiseVersion(command.Payload), place, repeated: false, start);
                break;
            case CommandKind.Outbox or CommandKind.ControlOutbox:
                results.Add(queues.Obey(context, command, results), place, repeated: false, start);
                break;
            default:
                throw state.Broken("EntryDecodable", $"command {place} is of the unknown kind {(uint)command.Kind}");
        }
    }

    private void ApplyInSession(in ApplyContext context, in CommandView command, CommandPlace place, AppliedBatch results)
    {
        int start = results.Results.Count;
        SessionAdmission admission = state.Sessions.Admit(command.Session, command.Sequence, command.CompletedThrough);

        // A first result is given whoever owns or holds the key by now; only what would take effect here must be owned here. Neither a full window nor a session that
        // is unknown here keeps anybody from learning that the key is elsewhere: where the key is, the session is, and it may be on its way to here.
        bool isNew = admission.Decision == SessionDecision.Execute || admission.Status is CommandStatus.SessionWindowFull or CommandStatus.SessionExpired;
        if (isNew && TurnAway(context, command.Payload, results) is { } elsewhere)
        {
            if (admission.Decision == SessionDecision.Execute)
            {
                state.Sessions.Decline();
            }

            results.Add(elsewhere, place, repeated: false, start);
            return;
        }

        switch (admission.Decision)
        {
            case SessionDecision.Execute:
                CommandStatus status = RunMachine(context, command.Payload, results);
                state.Sessions.Record(command.Sequence, status, place, results.Results.WrittenSpan[start..]);
                results.Add(status, place, repeated: false, start);
                break;
            case SessionDecision.Repeat:
                bool fits = admission.Result.Length <= AppliedBatch.MaxResultBytes - start;
                results.Results.Write(fits ? admission.Result : default);
                results.Add(fits ? admission.Status : CommandStatus.ResultTooLarge, admission.AppliedAt, repeated: true, start);
                break;
            default:
                results.Add(admission.Status, place, repeated: false, start);
                break;
        }
    }

    private CommandStatus OpenSession(SessionNonce nonce, CommandPlace place, AppliedBatch results)
    {
        SessionId session = state.Sessions.Open(nonce, place);
        if (session.IsNone)
        {
            return CommandStatus.Malformed;
        }

        new SessionOpened(session, (uint)state.Sessions.Limits.WindowCommands, state.Sessions.Limits.IdleTimeoutMs).WriteTo(results.Results);
        return CommandStatus.Applied;
    }

    /// <summary>Why the command takes no effect here now, with the result written; null when it does.</summary>
    private CommandStatus? TurnAway(in ApplyContext context, ReadOnlySpan<byte> command, AppliedBatch results)
    {
        if (state.Outbox.IsFull)
        {
            return CommandStatus.OutboxFull;
        }

        bool hasLocks = state.Desk is { Table.HasLocks: true };
        if (state.Keys is null && !hasLocks)
        {
            return null;
        }

        try
        {
            return state.Keys?.Refuse(command, results.Results)
                ?? (hasLocks && state.Desk!.IsHeld(command, results.Results) ? CommandStatus.KeyLocked : null);
        }
        catch (Exception fault)
        {
            throw state.BrokenBy(fault, $"threw on the key of command {context.Coordinate}#{context.Ordinal}: ");
        }
    }

    private CommandStatus CarryOut(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        if (state.Outbox.IsFull && command.Kind is (CommandKind.Execute or CommandKind.Prepare))
        {
            return CommandStatus.OutboxFull;
        }

        try
        {
            // A vote depends on the bytes of answers and results, so a transaction that release 0.1.0 logged must see the bytes that it saw then.
            using var json = new PlainJsonScope(
                !command.IsValidated && state.Machine is IPayloadValidator && CommandValidation.HasPayloads(command.Kind));
            using var lossy = new LossyEncodingScope(isActive: true);
            int start = results.Results.Count;
            CommandStatus status = state.OpenTransactions().Obey(context, command, state.Keys, state.Sessions, results.Results, state.Digester);
            if (results.Results.Count <= AppliedBatch.MaxResultBytes)
            {
                return status;
            }

            results.Results.Truncate(start);
            return CommandStatus.ResultTooLarge;
        }
        catch (Exception fault)
        {
            throw state.BrokenBy(fault, $"threw on transaction {context.Coordinate}#{context.Ordinal}: ");
        }
    }

    private CommandStatus RunMachine(in ApplyContext context, ReadOnlySpan<byte> command, AppliedBatch results)
    {
        int start = results.Results.Count;
        MachineOutcome outcome;
        bool hasResult = true;
        try
        {
            try
            {
                outcome = state.Machine.Apply(context.For(state.Machine), command, results.Results);
            }
            catch (UnencodableResultException lost)
            {
                (outcome, hasResult) = (MachineOutcome.Done, false);
                results.Results.Truncate(start);
                results.Results.Write(lost.Reason);
            }

            if (state.Parts.Outbox.Emitted.Emitted.Count > 0 && outcome == MachineOutcome.Done)
            {
                state.Effects.Take(context, command);
            }

            state.Parts.Outbox.Emitted.Clear();
            if (!state.Parts.Writes.IsEmpty && outcome == MachineOutcome.Done)
            {
                RecordWrite(command);
            }
        }
        catch (Exception fault)
        {
            throw state.BrokenBy(fault, $"threw on command {context.Coordinate}#{context.Ordinal}: ");
        }

        int room = Math.Min(state.Sessions.Limits.MaxResultBytes, AppliedBatch.MaxResultBytes - start);
        if (results.Results.Count - start > room)
        {
            results.Results.Truncate(start);
            return outcome == MachineOutcome.Done ? CommandStatus.ResultTooLarge : CommandStatus.Refused;
        }

        return !hasResult ? CommandStatus.ResultTooLarge : outcome == MachineOutcome.Done ? CommandStatus.Applied : CommandStatus.Refused;
    }

    private void RecordWrite(ReadOnlySpan<byte> command)
    {
        ReadOnlySpan<byte> key = default;
        if (state.Machine is not IPartitionedStateMachine partitioned || partitioned.TryGetKey(command, out key))
        {
            state.Parts.Writes.Record(key, state.Time);
        }
        else
        {
            state.Parts.Writes.Restart(state.Time);
        }
    }

    private void RunDueWork(in ApplyContext context)
    {
        if (state.Machine is ITimedMachine timed)
        {
            timed.OnTime(context.Time);
            timed.OnEntryOfTime(context);
            queues.TakeDue(context, timed);
        }
    }

    /// <summary>The refusal is recorded in the session or the transaction table, so a retry gets it too and does not reach the machine.</summary>
    private void RefuseQuarantined(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        var place = new CommandPlace(context.Coordinate, context.Ordinal);
        int start = results.Results.Count;
        int length = Math.Min(QuarantineReason.Length, state.Sessions.Limits.MaxResultBytes);
        results.Results.Write(Encoding.UTF8.GetBytes(QuarantineReason).AsSpan(0, length));
        if (command.Kind != CommandKind.User)
        {
            state.OpenTransactions().Abort(context, command.Payload, state.Keys, QuarantineReason);
        }
        else if (!command.Session.IsNone
            && state.Sessions.Admit(command.Session, command.Sequence, command.CompletedThrough).Decision == SessionDecision.Execute)
        {
            state.Sessions.Record(command.Sequence, CommandStatus.Refused, place, results.Results.WrittenSpan[start..]);
        }

        results.Add(CommandStatus.Refused, place, repeated: false, start);
    }

    private void RequireDecodable(in ApplyContext context, in CommandView command)
    {
        if (inspector.Validate(command) is { } reason)
        {
            FailedCommand = new CommandPlace(context.Coordinate, context.Ordinal);
            throw state.Broken(
                "EntryDecodable",
                $"state machine '{state.Definition.Name}' cannot decode the logged command {context.Coordinate}#{context.Ordinal}: {reason}");
        }
    }

    private void DigestOutcome(in CommandView command, in AppliedCommand outcome)
    {
        if (state.Digester is null || !CommandValidation.ReachesMachine(command.Kind))
        {
            return;
        }

        state.Digester.AddOutcome(outcome.Status, outcome.Repeated);

        // A repeated result may be that of an earlier build, and the desk adds those of transactions.
        if (command.Kind == CommandKind.User && outcome is { Status: CommandStatus.Applied, Repeated: false })
        {
            state.Digester.AddResult(outcome.Result);
        }
    }
}
