using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines.Captures;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>
/// What a replica materializes from its trunk: the user's machine, the client sessions, the keys that the group owns, the applied position and the running
/// digest. They move together and are captured together, so no crash can separate them. Used by one thread at a time.
/// <para>A broken invariant leaves a state that nobody can vouch for; every later call throws the same exception again.</para>
/// </summary>
internal sealed class ReplicatedState
{
    private readonly StateContents _contents;
    private readonly CommandApplier _applier;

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

        _contents.Keys = new KeyDesk(definition, Machine, _contents.Parts, KeyOwnership.Born(keys));
        Digest = Digest.Take(KeyOwnershipCodec.Encode(_contents.Keys.Ownership));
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
        Applied = applied;
        Digest = digest;
        _contents = new StateContents(definition, machine, sessions, keys, parts);
        Commands = new CommandInspector(_contents);
        Queries = new StateQueries(_contents);
        Queues = new GroupQueues(_contents);
        _applier = new CommandApplier(_contents, Commands, Queues);
    }

    /// <summary>What a witness has instead of a state: how far its log has been passed.</summary>
    public static ReplicatedState LogOnly(StateMachineDefinition definition, Coordinate applied)
    {
        ArgumentNullException.ThrowIfNull(definition);
        return new ReplicatedState(
            definition, definition.Create(), new SessionTable(SessionLimits.Default), applied, default, keys: null, StateParts.OfNewGroup())
        { IsLogOnly = true };
    }

    public StateMachineDefinition Definition => _contents.Definition;

    internal CommandInspector Commands { get; }

    internal StateQueries Queries { get; }

    internal GroupQueues Queues { get; }

    /// <inheritdoc cref="KeyDesk.Rows"/>
    internal RowExchange? Rows => _contents.Keys?.Rows;

    /// <summary>Nothing is materialized: commands are passed and not carried out, there is nothing to be asked, and a capture has no body.</summary>
    public bool IsLogOnly { get; private init; }

    /// <summary>What the snapshot that this state came from did not contain; null if nothing is known to be missing.</summary>
    internal string? RestoreWarning { get; init; }

    /// <summary>The machine itself, for who lives beside the replica and only looks.</summary>
    internal IReplicatedStateMachine Machine => _contents.Machine;

    /// <summary>The last entry that is part of this state; index 0 at birth.</summary>
    public Coordinate Applied { get; private set; }

    /// <summary>The latest time of an applied entry, since the log's time was last set back.</summary>
    public LogTime Time => _contents.Sessions.Time;
    public StateDigest Digest { get; private set; }
    public int SessionCount => _contents.Sessions.Count;

    /// <summary>What the group owes to the outside world.</summary>
    public OutboxState Outbox => _contents.Parts.Outbox.State;

    /// <summary>Of the group as it applies entries: part of the identity of its external effects. Set by whoever applies, before the first entry.</summary>
    public GroupIncarnation Incarnation { get => _contents.Parts.Outbox.Incarnation; set => _contents.Parts.Outbox.Incarnation = value; }

    /// <summary>Which keys the group owns at <see cref="Applied"/>; null for a group outside of any space.</summary>
    public KeyOwnership? Ownership => _contents.Keys?.Ownership;

    /// <summary>What the group knows of transactions at <see cref="Applied"/>, to be looked at only; null when it never took part in one.</summary>
    public TransactionTable? Transactions => _contents.Parts.Transactions.Table;

    /// <summary>Where the group's range may be divided: a space sharded by hash in the middle of its points, an ordered one at the middle key. Null when nowhere.</summary>
    public KeyPoint? Middle => _contents.Keys?.Middle;

    /// <summary>Whether replicas may be able to compare this state; <see cref="StateContent"/> has the last word.</summary>
    internal bool IsComparable =>
        !IsLogOnly && (_contents.Traits.IsCanonical || Definition.CreateOnStore is not null || Definition.Verifier.UsesJson);

    /// <summary>The machine's own estimate, plus the ranges in transit; null if it gives none or throws. The size of a snapshot then stands in.</summary>
    internal long? SizeBytes
    {
        get
        {
            try
            {
                return _contents.Traits.Quota?.SizeBytes + (_contents.Keys?.TransitBytes ?? 0);
            }
            catch (Exception fault) when (fault is not InvariantViolationException)
            {
                return null;
            }
        }
    }

    /// <inheritdoc cref="CommandApplier.FailedCommand"/>
    internal CommandPlace? FailedCommand => _applier.FailedCommand;

    /// <inheritdoc cref="ApplyContext.MachineVersion"/>
    internal int MachineVersion => _contents.MachineVersion;

    /// <inheritdoc cref="StateContents.AwaitsRaise"/>
    internal bool AwaitsRaise => _contents.AwaitsRaise;

    internal bool IsVersioned => _contents.Traits.Versions is not null;

    /// <summary>The commit time for which a prepared part waits, because it is too far ahead; null if there is none. Not replicated.</summary>
    internal LogTime? RefusedCommitTime =>
        _contents.Parts.Rewind.IsEmpty && _contents.Desk is { Table.HasLocks: true } ? _contents.Desk.RefusedCommitTime : null;

    /// <summary>What a snapshot or a parcel of an earlier release held and this build did not read; null if nothing. A new snapshot would drop it for good.</summary>
    internal string? Unread { get => field ?? _contents.Keys?.Unread; init; }

    /// <summary>Null for a state in memory.</summary>
    internal StateDatabase? Database => Definition.DatabaseOf(Machine);

    /// <summary>Restores a captured state beside any living one; the caller swaps them. On failure nothing is left behind.</summary>
    /// <param name="definition">Must have the name that the snapshot was written under, and no lower version.</param>
    /// <param name="snapshot">What <see cref="ReplicatedStateCapture.WriteTo"/> wrote.</param>
    /// <param name="configuration">The configuration bytes that were captured with it.</param>
    /// <exception cref="InvalidDataException">The snapshot is damaged, of another machine, or of a later version.</exception>
    public static ReplicatedState Restore(StateMachineDefinition definition, Stream snapshot, out ReadOnlyMemory<byte> configuration) =>
        ReplicatedStateFormat.Read(definition, snapshot, out configuration);

    /// <summary>Restores one of the replica's snapshots.</summary>
    internal static ReplicatedState RestoreSnapshot(StateMachineDefinition definition, ISnapshotReader snapshot)
    {
        var files = snapshot as CheckpointReader;
        using Stream input = files?.OpenState() ?? new SnapshotInput(snapshot);
        return ReplicatedStateFormat.Read(definition, input, out _, files?.Checkpoint);
    }

    /// <summary>Takes an entry without commands (a barrier, a configuration), or any where nothing is materialized, into the position and the digest.</summary>
    /// <exception cref="InvariantViolationException">The entry is not the next one.</exception>
    public void PassEntry(Coordinate at)
    {
        _contents.RequireSound();
        RequireNext(at);
        _contents.Parts.Outbox.Enter(at);
        Applied = at;
        Digest = Digest.Pass(at);
    }

    /// <summary>Passes an entry without commands. The first entry of a log sets the session limits.</summary>
    internal void PassEntry(in Coordinate coordinate, LogEntry entry)
    {
        if (entry is BarrierEntry { Sessions: { } limits } && Applied.Index == LogIndex.Zero)
        {
            _contents.Sessions = new SessionTable(limits);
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
        Coordinate at, LogTime time, ReadOnlySpan<byte> commands, ReadOnlySpan<EntryOrdinal> quarantined, AppliedBatch results,
        ResultDigester? digester = null)
    {
        _contents.RequireSound();
        RequireNext(at);
        if (IsLogOnly)
        {
            throw _contents.Broken("StateMachineSafety", $"a witness has no state to which entry {at} could be applied");
        }

        // First, because its sequential read brings the entry into the cache.
        StateDigest withCommands = Digest.Take(commands);
        if (!CommandBatchReader.TryCount(commands, out _, out string? refusal))
        {
            throw _contents.Broken("EntryDecodable", $"entry {at} of {commands.Length} bytes cannot be read by this build: {refusal}");
        }

        results.Clear();
        _contents.Digester = digester;
        _contents.Parts.Outbox.Enter(at);
        KeyOwnership? before = _contents.Keys?.Ownership;
        LogTime last = _contents.Sessions.Time;
        _contents.Past.Move(last, time);
        LogTime effective = _contents.Sessions.AdvanceTo(time);
        _contents.Parts.Transactions.Table?.AdvanceTo(last, effective);
        _applier.Apply(at, time, commands, quarantined, results);

        Applied = at;
        Digest = withCommands.Apply(at, effective, results);
        if (_contents.Keys is not null && !ReferenceEquals(before, _contents.Keys.Ownership))
        {
            Digest = Digest.Take(KeyOwnershipCodec.Encode(_contents.Keys.Ownership));
        }

        Digest = _contents.Parts.Take(Digest);
    }

    internal ResultDigester NewDigester() => new(_contents.Traits.ResultNames);

    /// <summary>Answers a query from the applied state. A query that throws is refused with the exception's message; the state is unharmed.</summary>
    /// <param name="scope">
    /// For a query without a key: the range that the asker believes the group to own, which must be exactly what it owns. Null when it is not said.
    /// </param>
    /// <param name="isLinearizable">
    /// Whether the answer must have every write that was acknowledged: what an undecided transaction wrote is then not answered.
    /// </param>
    public QueryOutcome Query(ReadOnlySpan<byte> query, KeyRange? scope, PooledBuffer answer, bool isLinearizable = false) =>
        Queries.Query(query, scope, answer, isLinearizable);

    /// <summary>
    /// Answers a query from the state as it was at one of the <see cref="ReadMoments"/>: after every write and transaction up to then, and before all others. The answer is
    /// the same on every replica and at any time.
    /// </summary>
    public QueryOutcome QueryAt(LogTime moment, ReadOnlySpan<byte> query, KeyRange? scope, PooledBuffer answer) =>
        Queries.QueryAt(moment, query, scope, answer);

    internal PartState StateOf(TransactionPartId part) => _contents.StateOf(part);

    /// <summary>
    /// A piece of the parcel that this group keeps for the taker of a handoff, from an offset on: at most so many bytes, fewer where memory ends, none at the
    /// end of the parcel. The bytes never change. False when nothing of that handoff is kept, because it is not applied here yet or released already.
    /// </summary>
    public bool TryReadParcel(HandoffId handoff, long offsetBytes, int maxBytes, out ReadOnlyMemory<byte> piece)
    {
        piece = default;
        return _contents.Keys is not null && _contents.Keys.TryReadParcel(handoff, offsetBytes, maxBytes, out piece);
    }

    /// <summary>An immutable view of everything as it is now; written by another thread while applies go on here.</summary>
    /// <param name="configuration">The group's configuration at <see cref="Applied"/>, encoded; it travels with the state.</param>
    public ReplicatedStateCapture Capture(ReadOnlyMemory<byte> configuration)
    {
        _contents.RequireSound();
        return new ReplicatedStateCapture(
            Definition, Applied, Digest, _contents.Sessions.Capture(), Definition.Verifier.Capture(Machine), _contents.Keys?.Capture(),
            _contents.Parts.Capture(), configuration)
        { IsLogOnly = IsLogOnly, Fields = Definition.Verifier.Sample(Machine) };
    }

    /// <summary>Hashes the state here and now. It walks the whole state: for a large one, hash a capture on another thread.</summary>
    public StateHash ComputeHash()
    {
        using ReplicatedStateCapture capture = Capture(default);
        return capture.ComputeHash();
    }

    /// <summary>As <see cref="Capture"/>, for bytes that other replicas need not reproduce. They must be read whole.</summary>
    internal ReplicatedStateCapture CaptureStrict(ReadOnlyMemory<byte> configuration)
    {
        ReplicatedStateCapture capture = Capture(configuration);

        // The built-in machines have formats of their own.
        capture.IsStrict = !Definition.IsBuiltIn;
        return capture;
    }

    /// <summary>As <see cref="CaptureStrict"/>, for <see cref="ReplicatedStateCapture.SaveTo"/>.</summary>
    internal ReplicatedStateCapture CaptureSnapshot(ReadOnlyMemory<byte> configuration)
    {
        // The capture pins the database. Deletions that reached it later would free nothing in the merge that the checkpoint sets off.
        Database?.WriteChanges();
        ReplicatedStateCapture capture = CaptureStrict(configuration);
        capture.Checkpoint = Database?.BeginCheckpoint();
        return capture;
    }

    /// <summary>Why the log is a safer source of this state than a snapshot of it would be; null if it is not. A snapshot that is not needed should then be left out.</summary>
    internal string? ReasonToReplay() => Queries.Mistake ?? (Definition.Verifier.DoubtAbout(Machine) is { } field
        ? $"State machine '{Definition.Name}' may not restore {TypeShape.PathOf(field)}. "
                + "Add it to Capture and Restore or, if it is a cache or rebuilt, mark it [NotState]."
        : null);

    /// <summary>Makes a state from a backup the first state of the restored group.</summary>
    /// <param name="former">The incarnation that applied its entries.</param>
    /// <param name="takenAt">The time of the backup, if it is known.</param>
    internal void BeginRestored(ConfigEpoch generation, GroupIncarnation former, LogTime? takenAt = null)
    {
        BeginIncarnation(generation, former, takenAt);

        // What has arrived of a handoff names the giver's former incarnation. The giver still has all of it.
        _contents.Keys?.DropIncoming();
    }

    /// <summary>A restored Byzantine group counts its views anew. Its indexes go on, because versions and sessions are made of them.</summary>
    internal void BeginRestored(LeaderEpoch firstView) => Applied = new Coordinate(Applied.Group, Applied.ConfigEpoch, firstView, Applied.Index);

    /// <summary>The group begins anew after it lost its quorum, with the configuration of this epoch.</summary>
    public void BeginAnew(ConfigEpoch generation) => _contents.Parts.Outbox.BeginAnew(generation);

    /// <summary>After a restore or a forced recovery. The former incarnation may have delivered the effects of prepared transactions, so they keep their keys.</summary>
    internal void BeginIncarnation(ConfigEpoch generation, GroupIncarnation former, LogTime? lostFrom = null)
    {
        BeginAnew(generation);
        Rows?.BeginAnew(generation);
        Queues.HoldDestinations(lostFrom ?? Time);
        (Machine as IRestoreAware)?.OnRestored(MachineVersion);
        if (Transactions is { Prepared.Count: > 0 })
        {
            _contents.Parts.Outbox.Inherit(Applied.Index, former);
        }
    }

    /// <summary>Deletes the working files of a state that is no longer used. It does not block.</summary>
    [Experimental("APINTERNAL")]
    public void Close() => Database?.Close();

    private void RequireNext(Coordinate at)
    {
        if (at.Group != Applied.Group || at.Index != Applied.Index.Next)
        {
            throw _contents.Broken("ContiguousApply", $"entry {at} does not follow {Applied}");
        }
    }
}
