using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Line;

/// <summary>
/// A replica as its journal tells it: the fold of its history events. Everything here is durable, because the host made it so before it
/// handed it over (what a restart reads may have been page cache that never reached the disk).
/// </summary>
[Experimental("APINTERNAL")]
public sealed class RecoveredReplica
{
    private readonly GroupConfiguration _founding;
    private LogIndex _neverAppliedFrom;

    /// <summary>Begins a fold. With <paramref name="pages"/>, only the last page of the log stays in memory.</summary>
    internal RecoveredReplica(GroupConfiguration founding, LogPages? pages = null, ReplicaRun previousRun = default)
    {
        Log = new HistoryLog(default) { Pages = pages };
        Run = previousRun;
        _founding = founding;
        Configurations = ConfigurationTrail.Of(founding);
    }

    /// <summary>The configuration that the group was founded with and those that the log changed it to.</summary>
    public ConfigurationTrail Configurations { get; private set; }

    /// <summary>The newest configuration of the log.</summary>
    public GroupConfiguration Configuration => Configurations.Newest;
    public LeaderEpoch Epoch { get; private set; }
    public ReplicaId VotedFor { get; private set; }

    /// <summary>The previous run; <c>default</c> when this replica never ran.</summary>
    public ReplicaRun Run { get; private set; }
    internal HistoryLog Log { get; }

    /// <summary>The newest state snapshot the journal knows of: the host opens it, or an older one, before the first step. Null: there is none.</summary>
    internal SnapshotDescription? Snapshot { get; private set; }

    /// <summary>The snapshot from which the host restored the state machine; null means the empty state.</summary>
    public VerifiedStateSnapshot? Restored { get; private set; }
    public CommitCertificate? LatestCommit { get; private set; }
    public LogIndex AppliedThrough => Restored?.Position.Index ?? LogIndex.Zero;

    /// <summary>C as far as durable certificates prove it, never beyond the log's end.</summary>
    public LogIndex CommittedThrough { get; private set; }
    internal RecordNumber LastRecord { get; private set; }
    public JournalDamage? Damage { get; private set; }

    /// <summary>As in the newest promise; zero in a damaged journal, which may have lost the withdrawal.</summary>
    internal LogIndex NeverAppliedFrom => Damage is null ? _neverAppliedFrom : LogIndex.Zero;

    /// <summary>The epoch of the leader that confirmed the last repair: this replica votes only in later ones.</summary>
    public LeaderEpoch VoteFloor { get; private set; }

    /// <summary>
    /// What recovery itself had to decide about the log, as records that the replica writes before anything else: without them the next
    /// recovery would meet entries that do not follow.
    /// </summary>
    internal List<HistoryEvent> Corrections { get; } = [];

    /// <summary>What the journal holds; null for a new one and for one of format version 1.</summary>
    internal ReplicaMetadata? StoredMetadata { get; private set; }

    /// <summary>What the replica runs with. Without it the stepper neither stamps its messages nor agrees on a lineage.</summary>
    internal ReplicaMetadata? Metadata { get; set; }

    internal SettingsHash SettingsHash { get; set; }

    internal EntryRecords EntryRecords { get; } = new();

    /// <summary>A replica without a journal: a new one, or one that is known to have run before and remembers nothing.</summary>
    public static RecoveredReplica Fresh(GroupConfiguration configuration, ReplicaRun previousRun = default) => new(configuration, pages: null, previousRun);

    /// <summary>
    /// Folds a journal. When it is damaged, <paramref name="events"/> is what survives in front of the damage and <paramref name="guarded"/> the
    /// guarded copy of the promise; the log is then shorter than it was, and the replica must not vote with it.
    /// </summary>
    /// <param name="first">The number of the first event; 1 unless older records were deleted.</param>
    /// <param name="lastRecord">The number of the newest record the journal ever numbered, which the next one follows.</param>
    /// <exception cref="InvariantViolationException">An undamaged journal contradicts itself.</exception>
    internal static RecoveredReplica Fold(
        GroupConfiguration founding,
        RecordNumber first,
        IEnumerable<HistoryEvent> events,
        RecordNumber lastRecord,
        EpochPromised? guarded,
        JournalDamage? damage)
    {
        var replica = new RecoveredReplica(founding);
        RecordNumber number = first;
        foreach (HistoryEvent record in events)
        {
            replica.Fold(number, record);
            number = number.Next;
        }

        replica.EndFold(lastRecord, guarded, damage);
        return replica;
    }

    internal void EndFold(RecordNumber lastRecord, EpochPromised? guarded, JournalDamage? damage)
    {
        LastRecord = lastRecord;
        if (guarded is not null && (guarded.Epoch > Epoch || (guarded.Epoch == Epoch && guarded.Run.CompareTo(Run) >= 0)))
        {
            Fold(guarded);
        }

        if (damage is not null)
        {
            Damage = damage with { PromiseLost = damage.PromiseLost || Damage is { PromiseLost: true } };
            Corrections.Add(new RepairBegun(Damage, logGivenUp: false));
        }

        if (Snapshot is null && Log.Base.Index > LogIndex.Zero)
        {
            LoseSnapshot("the journal lost the record of the snapshot that its log stands on");
        }
    }

    /// <summary>The host restored the state machine from this snapshot, which may be older than the newest, as long as the log reaches it.</summary>
    /// <returns>False when the log does not continue from there; the state is then of no use.</returns>
    internal bool RestoreFrom(VerifiedStateSnapshot proof, SnapshotDescription snapshot)
    {
        LogIndex at = snapshot.Position.Index;
        if (at < Log.Base.Index || (Log.EpochAt(at) is { } epoch && epoch != snapshot.Position.Epoch && at <= CommittedThrough))
        {
            return false;
        }

        if (Log.EpochAt(at) != snapshot.Position.Epoch)
        {
            Log.ResetTo(snapshot.Position);
            Corrections.Add(new SnapshotSaved(snapshot, SnapshotPlacement.ReplacesLog));
        }
        else if (Log.Base.Epoch == LeaderEpoch.None && Log.Base.Index > LogIndex.Zero)
        {
            // The damage took the record that names the base's epoch; the snapshot's own position is as good a base.
            Log.TrimTo(at);
            Corrections.Add(new SnapshotSaved(snapshot, SnapshotPlacement.ContinuesLog));
        }

        Restored = proof;
        Snapshot = snapshot;
        Configurations = TrailAbove(at, snapshot.Configuration);
        CommittedThrough = LogIndex.Max(CommittedThrough, at);
        return true;
    }

    /// <summary>No snapshot could be opened: when the log begins above one, its entries are of no use and the leader must reseed the replica.</summary>
    public void LoseSnapshot(string reason)
    {
        Snapshot = null;
        Restored = null;
        if (Log.Base.Index > LogIndex.Zero)
        {
            Damage ??= new JournalDamage(reason, PromiseLost: false);
            Corrections.Add(new RepairBegun(Damage, logGivenUp: true));
            GiveLogUp();
        }
        else
        {
            // The whole log is there and is applied once more from its beginning, under the configurations that were in force.
            Configurations = TrailAbove(LogIndex.Zero, _founding);
        }
    }

    private ConfigurationTrail TrailAbove(LogIndex at, GroupConfiguration configuration)
    {
        ConfigurationTrail trail = ConfigurationTrail.Of(configuration, at);
        for (LogIndex index = Log.NextInMemory(at); index <= Log.End; index = Log.NextInMemory(index))
        {
            trail = Log[index] is ConfigurationEntry entry ? trail.With(index, entry.Configuration) : trail;
        }

        return trail;
    }

    private void GiveLogUp()
    {
        Configurations = ConfigurationTrail.Of(_founding);
        Log.ResetTo(default);
        Snapshot = null;
        LatestCommit = null;
        CommittedThrough = LogIndex.Zero;
    }

    internal void Fold(RecordNumber number, HistoryEvent record)
    {
        switch (record)
        {
            case EpochPromised promise:
                Fold(promise);
                break;
            case EntriesAppended appended:
                Fold(number, appended);
                break;
            case BranchPruned pruned:
                Invariant.Require(pruned.NewEnd >= CommittedThrough, "TrunkMonotonicity", (pruned, CommittedThrough),
                    static x => $"the journal prunes to {x.pruned.NewEnd}, below its own commit {x.CommittedThrough}");
                Log.PruneTo(LogIndex.Max(pruned.NewEnd, Log.Base.Index));
                Configurations = Configurations.PrunedAfter(pruned.NewEnd);
                break;
            case TrunkExtended extended:
                Fold(extended);
                break;
            case SnapshotSaved saved:
                Fold(saved);
                break;
            case Trimmed trimmed:
                Fold(trimmed);
                break;
            case RepairBegun begun:
                Damage = begun.Damage;
                if (begun.LogGivenUp)
                {
                    GiveLogUp();
                }

                break;
            case RepairCompleted completed:
                VoteFloor = completed.ConfirmedEpoch;
                Damage = null;
                break;
            case GroupRecovered:
                // It says where the snapshot behind it comes from; who is told of it reads the record itself.
                break;
            default:
                throw new InvariantViolationException("JournalOrder", $"no fold for {record.GetType().Name}");
        }
    }

    private void Fold(EpochPromised promise)
    {
        Invariant.Require(promise.Epoch >= Epoch, "ElectionSafety", (promise, Epoch), static x => $"the journal promises {x.promise.Epoch} after {x.Epoch}");
        _neverAppliedFrom = promise.NeverAppliedFrom;
        Epoch = promise.Epoch;
        VotedFor = promise.VotedFor;
        StoredMetadata = promise.Metadata ?? StoredMetadata;
        Run = promise.Run.CompareTo(Run) > 0 ? promise.Run : Run;
    }

    private void Fold(RecordNumber number, EntriesAppended appended)
    {
        foreach (LogEntry entry in appended.Entries)
        {
            if (Log.End == LogIndex.Zero && entry.Position.Index > new LogIndex(1))
            {
                // Older records were deleted under a trim; its own record, further on, names the base's epoch.
                Log.ResetTo(new LogPosition(LeaderEpoch.None, entry.Position.Index.Previous));
            }

            // Below the base only when older records outlived the trim that made them needless.
            if (entry.Position.Index > Log.Base.Index)
            {
                Log.Append(entry);
                Log.Pages?.Add(entry, number);
                Note(entry);
            }
        }

        if (appended.Entries.Count > 0)
        {
            EntryRecords.Add(number, appended.Entries);
        }

        if (Log.Pages is { CachedCount: > 1 } pages)
        {
            Log.EvictPage();
            pages.UnloadExcept([]);
        }
    }

    private void Note(LogEntry entry)
    {
        if (entry is not ConfigurationEntry { Configuration: { } configuration, Position.Index: var at })
        {
            return;
        }

        // After a trim the entries before this one are gone; the snapshot that is restored says what was in force there.
        Configurations = configuration.Epoch == Configuration.Epoch.Next && at > Configurations.NewestFrom
            ? Configurations.With(at, configuration)
            : ConfigurationTrail.Of(configuration, at);
    }

    private void Fold(TrunkExtended extended)
    {
        if (Configurations.Find(extended.Commit.ConfigEpoch, extended.Through) is { } configuration
            && CommitCertificate.TryProve(extended.Commit, configuration) is { } certificate)
        {
            LatestCommit = certificate;
            CommittedThrough = LogIndex.Max(CommittedThrough, extended.Through);
        }
    }

    private void Fold(SnapshotSaved saved)
    {
        LogPosition at = saved.Snapshot.Position;
        if (Snapshot is not null && Snapshot.Position.Index > at.Index && saved.Placement == SnapshotPlacement.Captured)
        {
            return;
        }

        Snapshot = saved.Snapshot;
        Configurations = Configurations.Rebased(at.Index, saved.Snapshot.Configuration);
        CommittedThrough = LogIndex.Max(CommittedThrough, at.Index);
        switch (saved.Placement)
        {
            case SnapshotPlacement.ReplacesLog:
                Log.ResetTo(at);
                Configurations = ConfigurationTrail.Of(saved.Snapshot.Configuration, at.Index);
                break;
            case SnapshotPlacement.ContinuesLog when at.Index >= Log.Base.Index:
                Log.TrimTo(at.Index);
                break;
            default:
                // Captured beside the log; or older records are gone already, and the log begins above it.
                break;
        }
    }

    private void Fold(Trimmed trimmed)
    {
        Fold(trimmed.Promise);
        if (Snapshot is null || Snapshot.Position.Index < trimmed.Snapshot.Position.Index)
        {
            Snapshot = trimmed.Snapshot;
            Configurations = Configurations.Rebased(trimmed.Snapshot.Position.Index, trimmed.Snapshot.Configuration);
            CommittedThrough = LogIndex.Max(CommittedThrough, trimmed.Snapshot.Position.Index);
        }

        LogPosition through = trimmed.Through;
        if (Log.Base.Index == through.Index)
        {
            Log.ConfirmBase(through);
        }
        else if (Log.Base.Index < through.Index)
        {
            // An older checkpoint than the one that deleted the records before this says nothing new.
            TrimOrReset(through);
        }
    }

    private void TrimOrReset(LogPosition through)
    {
        if (Log.EpochAt(through.Index) == through.Epoch)
        {
            Log.TrimTo(through.Index);
        }
        else
        {
            Log.ResetTo(through);
        }
    }
}
