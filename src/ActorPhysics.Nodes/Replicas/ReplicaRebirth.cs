using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// Writes the first replica of a group that begins anew from a survivor's log (docs/design/recovery.md): a state with every entry of that log applied, as a
/// snapshot, and a journal that begins with the word of it. The survivor's own journal stays as it was. It blocks, and no actor of the group may run.
/// </summary>
internal static class ReplicaRebirth
{
    /// <summary>The survivor's entries that it does not know to be committed, in runs of equal epochs.</summary>
    public static ImmutableArray<CoordinateRun> EntriesAtRisk(RecoveredReplica survivor)
    {
        ArgumentNullException.ThrowIfNull(survivor);
        ImmutableArray<CoordinateRun>.Builder runs = ImmutableArray.CreateBuilder<CoordinateRun>();
        LogIndex first = LogIndex.Max(survivor.CommittedThrough, survivor.Log.Base.Index).Next;
        for (LogIndex index = first; index <= survivor.Log.End; index = index.Next)
        {
            ConfigEpoch configEpoch = survivor.Configurations.EpochOfEntryAt(index);
            LeaderEpoch leaderEpoch = survivor.Log.PositionAt(index).Epoch;
            if (runs.Count > 0 && runs[^1].ConfigEpoch == configEpoch && runs[^1].LeaderEpoch == leaderEpoch)
            {
                runs[^1] = runs[^1] with { Last = index };
            }
            else
            {
                runs.Add(new CoordinateRun(configEpoch, leaderEpoch, index, index));
            }
        }

        return runs.ToImmutable();
    }

    /// <summary>Writes it all, durably.</summary>
    /// <exception cref="JournalFaultException">The journal refused.</exception>
    public static void Write(RecoveredState survivor, GroupRecovery recovery, IJournal journal, ISnapshotStore snapshots)
    {
        ArgumentNullException.ThrowIfNull(survivor);
        ArgumentNullException.ThrowIfNull(recovery);
        ArgumentNullException.ThrowIfNull(journal);
        ArgumentNullException.ThrowIfNull(snapshots);
        ReplicaId newcomer = recovery.Configuration.Members[0].Replica;
        ApplyAll(survivor.Replica, survivor.State, survivor.PageReader, survivor.Settings);
        survivor.State.BeginIncarnation(recovery.Configuration.Epoch, survivor.Replica.Configurations.Newest.Incarnation);
        SnapshotDescription snapshot = Save(survivor.State, recovery.At, recovery.Configuration, newcomer, snapshots);

        // No epoch of the new incarnation is below one of the old: coordinates go on ascending.
        LeaderEpoch epoch = survivor.Replica.Epoch > recovery.At.Epoch ? survivor.Replica.Epoch : recovery.At.Epoch;
        HistoryEvent[] records =
        [
            new EpochPromised(epoch, ReplicaId.None, default),
            new GroupRecovered(recovery),
            new SnapshotSaved(snapshot, SnapshotPlacement.ReplacesLog),
        ];
        var stream = new JournalStreamId(recovery.Group, newcomer);
        if (journal.Replay(stream).Next != JournalSequence.First)
        {
            throw new InvalidOperationException($"{stream} has a journal already: a recovery begins with a replica that never was");
        }

        Append(journal, stream, JournalSequence.First, records);
    }

    /// <summary>Appends records, and waits until they are durable.</summary>
    internal static void Append(IJournal journal, JournalStreamId stream, JournalSequence first, params HistoryEvent[] records) =>
        AppendRecords(journal, stream, first, [.. records.Select(record => new JournalRecord(HistoryEventCodec.Encode(record), record.IsGuarded))]);

    /// <inheritdoc cref="Append"/>
    internal static void AppendRecords(IJournal journal, JournalStreamId stream, JournalSequence first, JournalRecord[] records)
    {
        using var outcome = new AppendOutcome();
        journal.Append(stream, first, records, new PersistTicket(1), outcome);
        outcome.Wait();
    }

    private static void ApplyAll(RecoveredReplica survivor, ReplicatedState state, PageReader? reader, ReplicaSettings? settings)
    {
        var quarantines = new QuarantineIndex(survivor.Log);
        quarantines.Refresh(state.Applied.Index, state.Applied.Index, committed: survivor.Log.End);
        Results.ResultCheck? check = settings?.ResultCheck is { } rules ? new(settings.Self, rules, quarantines) : null;
        new LogReplay(survivor.Log, survivor.Configurations, quarantines, state.Applied.Index, survivor.Log.End, reader) { Check = check }.ApplyTo(state);
    }

    internal static SnapshotDescription Save(ReplicatedState state, LogPosition at, GroupConfiguration configuration, ReplicaId newcomer, ISnapshotStore snapshots)
    {
        using ReplicatedStateCapture capture = state.CaptureSnapshot(SnapshotHeaderCodec.EncodeConfiguration(configuration));
        capture.PrepareVerification().Invoke();
        using ISnapshotWriter writer = state.Definition.SnapshotsIn(snapshots).Create(
            new SnapshotName(configuration.Group, newcomer, at), SnapshotHeaderCodec.Encode(at, configuration));
        capture.SaveTo(writer);
        long length = writer.LengthBytes;
        return SnapshotDesk.Describe(at, configuration, length, writer.Complete());
    }

    private sealed class AppendOutcome : IJournalCallback, IDisposable
    {
        private readonly ManualResetEventSlim _answered = new();
        private JournalFault? _fault;

        public void Durable(PersistTicket ticket) => _answered.Set();

        public void Failed(PersistTicket ticket, JournalFault fault)
        {
            _fault = fault;
            _answered.Set();
        }

        public void Wait()
        {
            _answered.Wait();
            if (_fault is { } fault)
            {
                throw new JournalFaultException(fault);
            }
        }

        public void Dispose() => _answered.Dispose();
    }
}
