using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Verification;

/// <summary>What one replica's journal says, without its entries. It grows with elections and membership changes only.</summary>
internal sealed class LogSummary(StoredJournal journal) : IDisposable
{
    private static readonly Comparer<LogPosition> ByIndex = Comparer<LogPosition>.Create((a, b) => a.Index.CompareTo(b.Index));

    private readonly EntryHashes _hashes = new();

    /// <summary>The first entry of each epoch, ascending.</summary>
    private readonly List<LogPosition> _runs = [];
    private long _soundRecords;
    private bool _knowsEnd;

    public StoredJournal Journal => journal;

    public ReplicaId Replica => journal.Stream.Replica;

    public bool HasRecords => _soundRecords > 0;

    public GroupIncarnation Incarnation { get; private set; }

    /// <summary>The journal has the entries after this index, through <see cref="End"/>.</summary>
    public LogIndex Base { get; private set; }

    public LogIndex End { get; private set; }

    public LogIndex Committed { get; private set; }

    public LeaderEpoch Promised { get; private set; }

    public Dictionary<LeaderEpoch, ReplicaId> Votes { get; } = [];

    /// <summary>Every configuration that a record names, also on pruned branches.</summary>
    public List<PlacedConfiguration> Configurations { get; } = [];

    /// <summary>Why nothing after <see cref="End"/> can be read.</summary>
    public string? Damage { get; private set; }

    /// <summary>The replica knows that it lost records.</summary>
    public bool IsInRepair { get; private set; }

    public void Load()
    {
        string? lost = journal.Read(payload =>
        {
            Damage ??= HistoryEventCodec.TryDecode(payload, out HistoryEvent? record, out string? refusal) ? Fold(record) : $"a record cannot be decoded: {refusal}";
            _soundRecords += Damage is null ? 1 : 0;
        });
        Damage ??= lost;
    }

    /// <summary>Reads the records before the damage again.</summary>
    public void Replay(Action<HistoryEvent> take)
    {
        long left = _soundRecords;
        journal.Read(payload =>
        {
            if (left-- > 0 && HistoryEventCodec.TryDecode(payload, out HistoryEvent? record, out _))
            {
                take(record);
            }
        });
    }

    /// <summary>Null outside the retained entries.</summary>
    public LeaderEpoch? EpochAt(LogIndex index)
    {
        int found = _runs.BinarySearch(new LogPosition(default, index), ByIndex);
        return index > End || found == -1 ? null : _runs[found < 0 ? ~found - 1 : found].Epoch;
    }

    public ulong HashAt(LogIndex index) => _hashes.Get(index.DistanceFrom(Base.Next));

    public void Dispose() => _hashes.Dispose();

    public override string ToString() => $"{Replica} in '{journal.Source}'";

    /// <returns>Why the record cannot follow the earlier ones, or null.</returns>
    private string? Fold(HistoryEvent record)
    {
        switch (record)
        {
            case EntriesAppended appended:
                return appended.Entries.Select(Append).FirstOrDefault(fault => fault is not null);
            case BranchPruned pruned:
                Truncate(pruned.NewEnd);
                return pruned.NewEnd < Committed ? $"committed entries through {Committed} were discarded" : null;
            case TrunkExtended extended:
                (Committed, Incarnation) = (LogIndex.Max(Committed, extended.Through), extended.Commit.Incarnation);
                break;
            case EpochPromised promise:
                Take(promise);
                break;
            case SnapshotSaved saved:
                Take(saved.Snapshot, saved.Placement == SnapshotPlacement.ReplacesLog);
                break;
            case Trimmed trimmed:
                Take(trimmed.Promise);
                Take(trimmed.Snapshot, replacesLog: false);
                break;
            case RepairBegun repair:
                IsInRepair = true;
                Truncate(repair.LogGivenUp ? LogIndex.Zero : End);
                Committed = LogIndex.Min(Committed, End);
                break;
            case RepairCompleted:
                IsInRepair = false;
                break;
            default:
                break;
        }

        return null;
    }

    private string? Append(LogEntry entry)
    {
        (LeaderEpoch epoch, LogIndex index) = entry.Position;
        if (!_knowsEnd && index > LogIndex.Zero)
        {
            (Base, End, _knowsEnd) = (index.Previous, index.Previous, true);
        }

        if (index != End.Next || epoch < EpochAt(End))
        {
            return $"entry {entry.Position} follows index {End}";
        }

        if (epoch != EpochAt(End))
        {
            _runs.Add(entry.Position);
        }

        _hashes.Put(End.DistanceFrom(Base), entry);
        End = index;
        if (entry is ConfigurationEntry change)
        {
            Take(index, change.Configuration);
        }

        return null;
    }

    private void Truncate(LogIndex end)
    {
        _runs.RemoveAll(run => run.Index > end);
        (Base, End) = (LogIndex.Min(Base, end), LogIndex.Min(End, end));
    }

    private void Take(EpochPromised promise)
    {
        Promised = promise.Epoch > Promised ? promise.Epoch : Promised;
        if (!promise.VotedFor.IsNone)
        {
            Votes.TryAdd(promise.Epoch, promise.VotedFor);
        }

        if (promise.Metadata is { } metadata)
        {
            Take(LogIndex.Zero, metadata.Founding);
        }
    }

    private void Take(SnapshotDescription snapshot, bool replacesLog)
    {
        LogIndex index = snapshot.Position.Index;
        Take(index, snapshot.Configuration);
        (Committed, Incarnation) = (LogIndex.Max(Committed, index), snapshot.Configuration.Incarnation);
        if (replacesLog)
        {
            _runs.Clear();
            _runs.Add(snapshot.Position);
            (Base, End, _knowsEnd) = (index, index, true);
        }
        else if (!_knowsEnd)
        {
            Base = End = LogIndex.Max(End, index);
        }
    }

    private void Take(LogIndex from, GroupConfiguration configuration)
    {
        Incarnation = Incarnation == default ? configuration.Incarnation : Incarnation;
        Configurations.Add(new PlacedConfiguration(from, configuration));
    }
}
