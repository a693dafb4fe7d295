using System.ComponentModel;
using ActorPhysics.Actors.StateMachines.Handoffs;
using ActorPhysics.Actors.StateMachines.Parts;
using ActorPhysics.Actors.StateMachines.Past;
using ActorPhysics.Actors.StateMachines.Transactions;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// What a replica materializes from its trunk: the user's machine, the client sessions, the keys that the group owns, the applied position and the running
/// digest. They move together and are captured together, so no crash can separate them. Used by one thread at a time.
/// <para>A broken invariant leaves a state that nobody can vouch for; every later call throws the same exception again.</para>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ReplicatedState
{
    private readonly IReplicatedStateMachine _machine;
    private SessionTable _sessions;

    /// <summary>Null for a group outside of any space.</summary>
    private readonly KeyDesk? _keys;

    /// <summary>What most groups do not have.</summary>
    private readonly StateParts _parts;

    private readonly RecentPast _past;

    /// <summary>Null until the group hears of a transaction.</summary>
    private TransactionDesk? _transactions;
    private InvariantViolationException? _broken;

    /// <summary>A group's state at its birth.</summary>
    /// <param name="definition">The group's state machine.</param>
    /// <param name="group">The group.</param>
    /// <param name="limits">The bounds of its sessions; the same on every replica.</param>
    /// <param name="keys">The keys that it owns, as its charter says; null for a group outside of any space.</param>
    /// <exception cref="ArgumentException">The keys make no sense, or are not for this machine; see <see cref="StateMachineDefinition.ComplaintAbout"/>.</exception>
    public ReplicatedState(StateMachineDefinition definition, GroupId group, SessionLimits limits, KeysAtBirth? keys = null)
        : this(definition, definition.CreateOnDisk(group) ?? definition.Verifier.Create(), new SessionTable(limits), new Coordinate(group, default, default, LogIndex.Zero), default, keys: null, StateParts.OfNewGroup())
    {
        if (keys is null)
        {
            return;
        }

        if (definition.ComplaintAbout(keys) is { } complaint)
        {
            throw new ArgumentException(complaint, nameof(keys));
        }

        _keys = new KeyDesk(definition, _machine, _parts, KeyOwnership.Born(keys));
        Digest = Digest.Take(KeyOwnershipCodec.Encode(_keys.Ownership));
    }

    internal ReplicatedState(
        StateMachineDefinition definition,
        IReplicatedStateMachine machine,
        SessionTable sessions,
        Coordinate applied,
        StateDigest digest,
        KeyDesk? keys,
        StateParts parts)
    {
        Definition = definition;
        _machine = machine;
        _sessions = sessions;
        Applied = applied;
        Digest = digest;
        _keys = keys;
        _parts = parts;
        _past = new RecentPast(definition, machine);
        _transactions = parts.Transactions.Table is { } table ? new TransactionDesk(definition, machine, table, _past, parts, TakeEffects) : null;
    }

    /// <summary>What a witness has instead of a state: how far its log has been passed.</summary>
    public static ReplicatedState LogOnly(StateMachineDefinition definition, Coordinate applied)
    {
        ArgumentNullException.ThrowIfNull(definition);
        return new ReplicatedState(
            definition, definition.Create(), new SessionTable(SessionLimits.Default), applied, default, keys: null, StateParts.OfNewGroup())
        { IsLogOnly = true };
    }

    public StateMachineDefinition Definition { get; }

    /// <summary>Nothing is materialized: commands are passed and not carried out, there is nothing to be asked, and a capture has no body.</summary>
    public bool IsLogOnly { get; private init; }

    /// <summary>What the snapshot that this state came from did not contain; null if nothing is known to be missing.</summary>
    internal string? RestoreWarning { get; init; }

    /// <summary>The machine itself, for who lives beside the replica and only looks.</summary>
    internal IReplicatedStateMachine Machine => _machine;

    /// <summary>The last entry that is part of this state; index 0 at birth.</summary>
    public Coordinate Applied { get; private set; }

    /// <summary>The latest time of an applied entry, since the log's time was last set back.</summary>
    public LogTime Time => _sessions.Time;
    public StateDigest Digest { get; private set; }
    public int SessionCount => _sessions.Count;

    /// <summary>What the group owes to the outside world.</summary>
    public OutboxState Outbox => _parts.Outbox.State;

    /// <summary>Of the group as it applies entries: part of the identity of its external effects. Set by whoever applies, before the first entry.</summary>
    public GroupIncarnation Incarnation { get => _parts.Outbox.Incarnation; set => _parts.Outbox.Incarnation = value; }

    /// <summary>Which keys the group owns at <see cref="Applied"/>; null for a group outside of any space.</summary>
    public KeyOwnership? Ownership => _keys?.Ownership;

    /// <summary>What the group knows of transactions at <see cref="Applied"/>, to be looked at only; null when it never took part in one.</summary>
    public TransactionTable? Transactions => _parts.Transactions.Table;

    /// <summary>Where the group's range may be divided: a space sharded by hash in the middle of its points, an ordered one at the middle key. Null when nowhere.</summary>
    public KeyPoint? Middle => _keys?.Middle;

    /// <summary>Restores a captured state beside any living one; the caller swaps them. On failure nothing is left behind.</summary>
    /// <param name="definition">Must have the name that the snapshot was written under, and no lower version.</param>
    /// <param name="snapshot">What <see cref="ReplicatedStateCapture.WriteTo"/> wrote.</param>
    /// <param name="configuration">The configuration bytes that were captured with it.</param>
    /// <exception cref="InvalidDataException">The snapshot is damaged, of another machine, or of a later version.</exception>
    public static ReplicatedState Restore(StateMachineDefinition definition, Stream snapshot, out ReadOnlyMemory<byte> configuration) =>
        ReplicatedStateFormat.Read(definition, snapshot, out configuration);

    /// <summary>Takes an entry without commands (a barrier, a configuration), or any where nothing is materialized, into the position and the digest.</summary>
    /// <exception cref="InvariantViolationException">The entry is not the next one.</exception>
    public void PassEntry(Coordinate at)
    {
        RequireSound();
        RequireNext(at);
        _parts.Outbox.Enter(at);
        Applied = at;
        Digest = Digest.Pass(at);
    }

    /// <summary>Passes an entry without commands. The first entry of a log sets the session limits.</summary>
    internal void PassEntry(in Coordinate coordinate, LogEntry entry)
    {
        if (entry is BarrierEntry { Sessions: { } limits } && Applied.Index == LogIndex.Zero)
        {
            _sessions = new SessionTable(limits);
        }

        PassEntry(coordinate);
    }

    /// <summary>Applies a committed entry's commands in order and fills <paramref name="results"/>, one outcome per command.</summary>
    /// <param name="at">The entry; the one after <see cref="Applied"/>.</param>
    /// <param name="time">The time that the entry carries; one before <see cref="Time"/> counts as <see cref="Time"/>.</param>
    /// <param name="commands">What a <see cref="CommandBatchWriter"/> wrote.</param>
    /// <param name="results">Cleared first.</param>
    /// <exception cref="InvariantViolationException">
    /// <c>ContiguousApply</c>: the entry is not the next one. <c>EntryDecodable</c>: the entry was committed, but this build cannot read
    /// it; skipping it would part this replica from those that can. <c>StateMachineTotal</c>: the machine threw.
    /// </exception>
    public void ApplyCommands(Coordinate at, LogTime time, ReadOnlySpan<byte> commands, AppliedBatch results) => ApplyExcept(at, time, commands, [], results);

    /// <summary>Applies an entry, but refuses its <paramref name="quarantined"/> commands without showing them to the machine.</summary>
    internal void ApplyExcept(
        Coordinate at, LogTime time, ReadOnlySpan<byte> commands, ReadOnlySpan<EntryOrdinal> quarantined, AppliedBatch results, Results.ResultDigester? digester = null)
    {
        RequireSound();
        RequireNext(at);
        if (IsLogOnly)
        {
            throw Broken("StateMachineSafety", $"a witness has no state to which entry {at} could be applied");
        }

        // First, because its sequential read brings the entry into the cache.
        StateDigest withCommands = Digest.Take(commands);
        if (!CommandBatchReader.TryCount(commands, out _, out string? refusal))
        {
            throw Broken("EntryDecodable", $"entry {at} of {commands.Length} bytes cannot be read by this build: {refusal}");
        }

        results.Clear();
        _digester = digester;
        _parts.Outbox.Enter(at);
        KeyOwnership? before = _keys?.Ownership;
        LogTime last = _sessions.Time;
        _past.Move(last, time);
        LogTime effective = _sessions.AdvanceTo(time);
        _parts.Transactions.Table?.AdvanceTo(last, effective);
        var reader = new CommandBatchReader(commands);
        while (reader.TryRead(out CommandView command))
        {
            _parts.Outbox.OfferSalt(command.EffectSalt);

            // A transaction's commit, or what a handoff brings, may have moved the time on within the entry.
            ApplyContext context = ContextOf(at, reader.Ordinal);
            if (quarantined.Contains(reader.Ordinal))
            {
                RefuseQuarantined(context, command, results);
            }
            else if (command.Kind == CommandKind.RewindTime)
            {
                results.Add(RewindTime(time), new CommandPlace(at, reader.Ordinal), repeated: false, results.Results.Count);
            }
            else
            {
                ApplyOrHalt(context, command, results);
            }

            AdoptOutbox(context);
            DigestOutcome(command, results[reader.Ordinal]);
        }

        Applied = at;
        Digest = withCommands.Apply(at, effective, results);
        if (_keys is not null && !ReferenceEquals(before, _keys.Ownership))
        {
            Digest = Digest.Take(KeyOwnershipCodec.Encode(_keys.Ownership));
        }

        Digest = _parts.Take(Digest);
    }

    /// <summary>
    /// A piece of the parcel that this group keeps for the taker of a handoff, from an offset on: at most so many bytes, fewer where memory ends, none at the
    /// end of the parcel. The bytes never change. False when nothing of that handoff is kept, because it is not applied here yet or released already.
    /// </summary>
    public bool TryReadParcel(HandoffId handoff, long offsetBytes, int maxBytes, out ReadOnlyMemory<byte> piece)
    {
        piece = default;
        return _keys is not null && _keys.TryReadParcel(handoff, offsetBytes, maxBytes, out piece);
    }

    /// <summary>An immutable view of everything as it is now; written by another thread while applies go on here.</summary>
    /// <param name="configuration">The group's configuration at <see cref="Applied"/>, encoded; it travels with the state.</param>
    public ReplicatedStateCapture Capture(ReadOnlyMemory<byte> configuration)
    {
        RequireSound();
        return new ReplicatedStateCapture(
            Definition, Applied, Digest, _sessions.Capture(), Definition.Verifier.Capture(_machine), _keys?.Capture(), _parts.Capture(), configuration)
        { IsLogOnly = IsLogOnly, Fields = Definition.Verifier.Sample(_machine) };
    }

    /// <summary>Hashes the state here and now. It walks the whole state: for a large one, hash a capture on another thread.</summary>
    public StateHash ComputeHash()
    {
        using ReplicatedStateCapture capture = Capture(default);
        return capture.ComputeHash();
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
                _sessions.Close(command.Session);
                results.Add(CommandStatus.Applied, place, repeated: false, start);
                break;
            case CommandKind.KeepAlive:
                bool alive = _sessions.KeepAlive(command.Session, command.CompletedThrough);
                results.Add(alive ? CommandStatus.Applied : CommandStatus.SessionExpired, place, repeated: false, start);
                break;
            case CommandKind.HandOut or CommandKind.TakeIn or CommandKind.Release:
                results.Add(ObeyHandoff(context, command, results), place, repeated: false, start);
                break;
            case CommandKind.Execute or CommandKind.Prepare or CommandKind.Finish or CommandKind.Probe or CommandKind.Settle or CommandKind.Close or CommandKind.Conclude:
                results.Add(CarryOut(context, command, results), place, repeated: false, start);
                break;
            case CommandKind.NoteTime or CommandKind.Quarantine:
                RunDueWork(context);
                results.Add(CommandStatus.Applied, place, repeated: false, start);
                break;
            case CommandKind.SettleOwed:
                results.Add(SettleOwed(context, command.Payload), place, repeated: false, start);
                break;
            case CommandKind.TrackWrites:
                results.Add(TrackWrites(command.Payload, results.Results), place, repeated: false, start);
                break;
            case CommandKind.RaiseVersion:
                results.Add(RaiseVersion(command.Payload), place, repeated: false, start);
                break;
            case CommandKind.Outbox or CommandKind.ControlOutbox:
                results.Add(ObeyOutboxOrder(context, command, results), place, repeated: false, start);
                break;
            default:
                throw Broken("EntryDecodable", $"command {place} is of the unknown kind {(uint)command.Kind}");
        }
    }

    private void ApplyInSession(in ApplyContext context, in CommandView command, CommandPlace place, AppliedBatch results)
    {
        int start = results.Results.Count;
        SessionAdmission admission = _sessions.Admit(command.Session, command.Sequence, command.CompletedThrough);

        // A first result is given whoever owns or holds the key by now; only what would take effect here must be owned here. Neither a full window nor a session that
        // is unknown here keeps anybody from learning that the key is elsewhere: where the key is, the session is, and it may be on its way to here.
        bool isNew = admission.Decision == SessionDecision.Execute || admission.Status is CommandStatus.SessionWindowFull or CommandStatus.SessionExpired;
        if (isNew && TurnAway(context, command.Payload, results) is { } elsewhere)
        {
            if (admission.Decision == SessionDecision.Execute)
            {
                _sessions.Decline();
            }

            results.Add(elsewhere, place, repeated: false, start);
            return;
        }

        switch (admission.Decision)
        {
            case SessionDecision.Execute:
                CommandStatus status = RunMachine(context, command.Payload, results);
                _sessions.Record(command.Sequence, status, place, results.Results.WrittenSpan[start..]);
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
        SessionId session = _sessions.Open(nonce, place);
        if (session.IsNone)
        {
            return CommandStatus.Malformed;
        }

        new SessionOpened(session, (uint)_sessions.Limits.WindowCommands, _sessions.Limits.IdleTimeoutMs).WriteTo(results.Results);
        return CommandStatus.Applied;
    }

    /// <summary>Why the command takes no effect here now, with the result written; null when it does.</summary>
    private CommandStatus? TurnAway(in ApplyContext context, ReadOnlySpan<byte> command, AppliedBatch results)
    {
        if (Outbox.IsFull)
        {
            return CommandStatus.OutboxFull;
        }

        bool hasLocks = _transactions is { Table.HasLocks: true };
        if (_keys is null && !hasLocks)
        {
            return null;
        }

        try
        {
            return _keys?.Refuse(command, results.Results)
                ?? (hasLocks && _transactions!.IsHeld(command, results.Results) ? CommandStatus.KeyLocked : null);
        }
        catch (Exception fault)
        {
            throw BrokenBy(fault, $"threw on the key of command {context.Coordinate}#{context.Ordinal}: ");
        }
    }

    private CommandStatus ObeyHandoff(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        if (_keys is null)
        {
            results.Results.Write("The group belongs to no space, so no keys change hands here."u8);
            return CommandStatus.Refused;
        }

        KeyOwnership before = _keys.Ownership;
        HandoffAnswer? answer;
        try
        {
            answer = command.Kind switch
            {
                CommandKind.HandOut when HandoffCodec.TryDecode(command.Payload, out HandOut? order) =>
                    _keys.Obey(order, Applied.Group, context.Coordinate.ConfigEpoch, _sessions),
                CommandKind.TakeIn when HandoffCodec.TryDecode(command.Payload, out TakeIn? order, out ReadOnlyMemory<byte> piece) =>
                    _keys.Obey(order, piece.Span, Applied.Group, _sessions, isStrict: command.IsValidated),
                CommandKind.Release when HandoffCodec.TryDecode(command.Payload, out Release? order) => _keys.Obey(order),
                _ => null,
            };
        }
        catch (InvalidDataException fault)
        {
            throw Broken("EntryDecodable", $"the parcel that command {context.Coordinate}#{context.Ordinal} completes cannot be read by this build: {fault}");
        }
        catch (Exception fault)
        {
            throw BrokenBy(fault, $"threw on handoff {context.Coordinate}#{context.Ordinal}: ");
        }

        if (!ReferenceEquals(before, _keys.Ownership))
        {
            RequireSupportedVersion();
            _past.BeginAnew(_sessions.Time);
            _parts.Writes.Restart(_sessions.Time);
        }

        results.Results.Write(answer is null ? "The order cannot be read."u8 : answer.Encode());
        return answer is null ? CommandStatus.Refused : CommandStatus.Applied;
    }

    private CommandStatus CarryOut(in ApplyContext context, in CommandView command, AppliedBatch results)
    {
        if (Outbox.IsFull && command.Kind is (CommandKind.Execute or CommandKind.Prepare))
        {
            return CommandStatus.OutboxFull;
        }

        try
        {
            // A vote depends on the bytes of answers and results, so a transaction that release 0.1.0 logged must see the bytes that it saw then.
            using var json = new PlainJsonScope(!command.IsValidated && _machine is IPayloadValidator && CommandValidation.HasPayloads(command.Kind));
            using var lossy = new LossyEncodingScope(isActive: true);
            int start = results.Results.Count;
            CommandStatus status = OpenTransactions().Obey(context, command, _keys, _sessions, results.Results, _digester);
            if (results.Results.Count <= AppliedBatch.MaxResultBytes)
            {
                return status;
            }

            results.Results.Truncate(start);
            return CommandStatus.ResultTooLarge;
        }
        catch (Exception fault)
        {
            throw BrokenBy(fault, $"threw on transaction {context.Coordinate}#{context.Ordinal}: ");
        }
    }

    private TransactionDesk OpenTransactions() =>
        _transactions ??= new TransactionDesk(Definition, _machine, _parts.Transactions.Open(), _past, _parts, TakeEffects);

    private CommandStatus RunMachine(in ApplyContext context, ReadOnlySpan<byte> command, AppliedBatch results)
    {
        int start = results.Results.Count;
        MachineOutcome outcome;
        bool hasResult = true;
        try
        {
            try
            {
                outcome = _machine.Apply(context.For(_machine), command, results.Results);
            }
            catch (UnencodableResultException lost)
            {
                (outcome, hasResult) = (MachineOutcome.Done, false);
                results.Results.Truncate(start);
                results.Results.Write(lost.Reason);
            }

            if (_parts.Outbox.Emitted.Emitted.Count > 0 && outcome == MachineOutcome.Done)
            {
                TakeEffects(context, command);
            }

            _parts.Outbox.Emitted.Clear();
            if (!_parts.Writes.IsEmpty && outcome == MachineOutcome.Done)
            {
                RecordWrite(command);
            }
        }
        catch (Exception fault)
        {
            throw BrokenBy(fault, $"threw on command {context.Coordinate}#{context.Ordinal}: ");
        }

        int room = Math.Min(_sessions.Limits.MaxResultBytes, AppliedBatch.MaxResultBytes - start);
        if (results.Results.Count - start > room)
        {
            results.Results.Truncate(start);
            return outcome == MachineOutcome.Done ? CommandStatus.ResultTooLarge : CommandStatus.Refused;
        }

        return !hasResult ? CommandStatus.ResultTooLarge : outcome == MachineOutcome.Done ? CommandStatus.Applied : CommandStatus.Refused;
    }
}
