using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Protocol.Line.Log;

/// <summary>
/// The retained part of one replica's log: everything above <see cref="Base"/>, through <see cref="End"/>.
/// Invariant: indices are consecutive, epochs never fall, and the base keeps its epoch, so that the first append after a trim can match.
/// A host may evict the oldest entries, and load them again between steps. Their positions stay known.
/// </summary>
internal sealed class HistoryLog
{
    private const int MaxPrunedStretches = 32;

    // It starts small and grows: most groups of a node with thousands hold a few entries.
    private LogEntry[] _ring = new LogEntry[8];
    private int _head;
    private int _count;
    private long _ringBytes;
    private ImmutableArray<LogStretch> _pruned = [];

    public HistoryLog(LogPosition trimmedThrough) => Base = trimmedThrough;

    /// <summary>Where each epoch present above the base begins: what ties an entry to the branch of a later one.</summary>
    public EpochRuns Runs { get; private set; } = EpochRuns.Empty;

    /// <summary>The last position that is gone from the log (T); <c>default</c> at birth.</summary>
    public LogPosition Base { get; private set; }

    /// <summary>The last index (E).</summary>
    public LogIndex End => BeforeRing.Plus((ulong)_count);

    /// <summary>The last entry's position; the base when nothing is retained.</summary>
    public LogPosition Tail => PositionAt(End);

    /// <summary>What the retained entries cost, in bytes.</summary>
    public long RetainedBytes => _ringBytes + (Pages?.EvictedBytes ?? 0);

    /// <summary>Null if the log is never evicted.</summary>
    internal LogPages? Pages { get; init; }

    /// <summary>The memory of the entries that are not evicted.</summary>
    internal long CachedBytes => _ringBytes + ((long)_count * LogPages.EntryOverheadBytes);

    private LogIndex BeforeRing => Pages is null ? Base.Index : LogIndex.Max(Base.Index, Pages.EvictedThrough);

    /// <summary>The positions of the latest pruned entries above the base, for drawing the history tree.</summary>
    internal IEnumerable<LogStretch> Pruned => _pruned.Where(stretch => stretch.Parent.Index > Base.Index || stretch.Parent == Base);

    public LogEntry this[LogIndex index] =>
        Holds(index) ? Find(index) ?? throw new InvariantViolationException("LogContiguity", $"entry {index} is not in memory") : throw NotHeld(index);

    public bool Holds(LogIndex index) => index > Base.Index && index <= End;

    /// <summary>Whether the log holds the entry, but the host must load it first.</summary>
    internal bool NeedsLoad(LogIndex index) => index > Base.Index && index <= BeforeRing && Find(index) is null;

    /// <summary>The size of an entry; its page's average if it is not in memory.</summary>
    internal long SizeAt(LogIndex index) => NeedsLoad(index) && Pages!.EvictedAt(index) is { } page ? page.Bytes / page.Count : this[index].SizeBytes;

    /// <summary>The next index, skipping evicted commands that are not pinned.</summary>
    internal LogIndex NextInMemory(LogIndex after) => after >= BeforeRing ? after.Next : Pages?.PinnedFrom(after.Next)?.Position.Index ?? BeforeRing.Next;

    /// <summary>Evicts the oldest cached page, which must be durable.</summary>
    internal void EvictPage()
    {
        var entries = new LogEntry[Pages!.OldestCached.Count];
        for (int i = 0; i < entries.Length; i++)
        {
            entries[i] = RemoveOldest();
        }

        Pages.Evict(entries);
        if (_ring.Length > 8 * (_count + 8))
        {
            Resize(_ring.Length / 4);
        }
    }

    /// <summary>The epoch of the entry at <paramref name="index"/>; null below the base and above the end, where the log does not know.</summary>
    public LeaderEpoch? EpochAt(LogIndex index)
    {
        if (index == Base.Index)
        {
            return Base.Epoch;
        }

        return Holds(index) ? Runs.EpochAt(index) : null;
    }

    /// <summary>The position at <paramref name="index"/>, which the log must know.</summary>
    public LogPosition PositionAt(LogIndex index) => new(EpochAt(index) ?? throw NotHeld(index), index);

    /// <summary>Gives the first entry session limits if it was written without any. Replicas that copy the log then get them too.</summary>
    internal void PinSessionLimits(SessionLimits limits)
    {
        if (!Holds(LogIndex.Zero.Next) || Find(LogIndex.Zero.Next) is not BarrierEntry { Sessions: null } first)
        {
            return;
        }

        var limited = new BarrierEntry(first.Position, first.Authority) { Sessions = limits };
        if (BeforeRing == LogIndex.Zero)
        {
            _ring[_head] = limited;
        }
        else
        {
            Pages!.ReplaceFirstPinned(limited);
        }
    }

    public void Append(LogEntry entry)
    {
        Invariant.Require(entry.Position.Index == End.Next, "LogContiguity", (entry, log: this), static x => $"{x.entry.Position} does not follow {x.log.Tail}");
        Invariant.Require(entry.Position.Epoch >= Tail.Epoch, "LogMatching", (entry, log: this), static x => $"the epoch of {x.entry.Position} falls below {x.log.Tail}");
        if (_count == _ring.Length)
        {
            Resize(_ring.Length * 2);
        }

        Runs = Runs.With(entry.Position);
        _ring[(_head + _count) & (_ring.Length - 1)] = entry;
        _count++;
        _ringBytes += entry.SizeBytes;
    }

    /// <summary>The entries above an index, as one stretch per epoch.</summary>
    internal IEnumerable<LogStretch> StretchesAfter(LogIndex index)
    {
        foreach (LogIndex last in Runs.Runs.Select(run => run.First.Previous).Append(End))
        {
            if (last > index)
            {
                yield return new LogStretch(PositionAt(index), PositionAt(last));
                index = last;
            }
        }
    }

    /// <summary>Drops every entry above <paramref name="newEnd"/>.</summary>
    public void PruneTo(LogIndex newEnd)
    {
        Invariant.Require(newEnd >= Base.Index, "TrunkMonotonicity", (newEnd, log: this), static x => $"pruning to {x.newEnd} below the base {x.log.Base}");
        _pruned = [.. Pruned.Concat(StretchesAfter(newEnd)).TakeLast(MaxPrunedStretches)];
        while (_count > 0 && End > newEnd)
        {
            int slot = (_head + _count - 1) & (_ring.Length - 1);
            _ringBytes -= _ring[slot].SizeBytes;
            _ring[slot] = null!;
            _count--;
        }

        Pages?.CutTo(Base.Index.Next, newEnd);
        Runs = Runs.PrunedAfter(newEnd);
    }

    /// <summary>Drops every entry through <paramref name="through"/>, whose position becomes the base.</summary>
    public void TrimTo(LogIndex through)
    {
        if (through == Base.Index)
        {
            return;
        }

        LogPosition newBase = PositionAt(through);
        while (_count > 0 && _ring[_head].Position.Index <= through)
        {
            RemoveOldest();
        }

        Base = newBase;
        Pages?.CutTo(through.Next, End);
        Runs = Runs.TrimmedThrough(newBase);
    }

    /// <summary>Names the base's epoch when only its index was known.</summary>
    public void ConfirmBase(LogPosition position)
    {
        Invariant.Require(position.Index == Base.Index, "LogContiguity", (position, log: this), static x => $"{x.position} is not the base {x.log.Base}");
        Base = position;
    }

    /// <summary>Forgets everything: the log begins anew above <paramref name="position"/>, which a snapshot materializes.</summary>
    public void ResetTo(LogPosition position)
    {
        Array.Clear(_ring);
        _pruned = [];
        _head = 0;
        _count = 0;
        _ringBytes = 0;
        Pages?.CutTo(position.Index.Next, position.Index);
        Runs = EpochRuns.Empty;
        Base = position;
    }

    /// <summary>
    /// The greatest position at or below <paramref name="bound"/>'s index whose epoch is not above <paramref name="bound"/>'s: what a log can
    /// still share with one that ends there. It is at least the base.
    /// </summary>
    public LogPosition GreatestAtMost(LogPosition bound)
    {
        LogIndex index = LogIndex.Min(bound.Index, End);
        if (index <= Base.Index)
        {
            return Base;
        }

        for (int run = Runs.Runs.Length - 1; run >= 0; run--)
        {
            EpochRun candidate = Runs.Runs[run];
            if (candidate.First > index)
            {
                continue;
            }

            if (candidate.Epoch <= bound.Epoch)
            {
                return new LogPosition(candidate.Epoch, index);
            }

            index = candidate.First.Previous;
            if (index <= Base.Index)
            {
                break;
            }
        }

        return Base;
    }

    /// <summary>Entries from <paramref name="first"/> on: as many as are in memory and fit both bounds, and at least one if there is any.</summary>
    public IReadOnlyList<LogEntry> Slice(LogIndex first, int maximumEntries, int maximumBytes)
    {
        if (!Holds(first))
        {
            return [];
        }

        var slice = new LogEntry[Math.Min((ulong)maximumEntries, End.DistanceFrom(first) + 1)];
        int count = 0;
        long bytes = 0;
        for (LogIndex index = first; count < slice.Length && Find(index) is { } entry; index = index.Next)
        {
            bytes += entry.SizeBytes;
            if (count > 0 && bytes > maximumBytes)
            {
                break;
            }

            slice[count++] = entry;
        }

        return count == slice.Length ? slice : slice[..count];
    }

    private LogEntry At(int offset) => _ring[(_head + offset) & (_ring.Length - 1)];

    private LogEntry? Find(LogIndex held) => held > BeforeRing ? At((int)(held.Value - BeforeRing.Value - 1)) : Pages!.Find(held);

    private InvariantViolationException NotHeld(LogIndex index) => new("LogContiguity", $"entry {index} is not in the log {Base.Index}+1..{End}");

    private LogEntry RemoveOldest()
    {
        LogEntry oldest = _ring[_head];
        _ringBytes -= oldest.SizeBytes;
        _ring[_head] = null!;
        _head = (_head + 1) & (_ring.Length - 1);
        _count--;
        return oldest;
    }

    private void Resize(int length)
    {
        var ring = new LogEntry[length];
        for (int i = 0; i < _count; i++)
        {
            ring[i] = At(i);
        }

        _ring = ring;
        _head = 0;
    }

    /// <summary>An independent copy; entries are immutable and shared.</summary>
    public HistoryLog Fork()
    {
        var ring = new LogEntry[Math.Max(4, (int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)_count))];
        for (int i = 0; i < _count; i++)
        {
            ring[i] = At(i);
        }

        return new HistoryLog(Base) { _ring = ring, _count = _count, _pruned = _pruned, Runs = Runs, _ringBytes = _ringBytes, Pages = Pages?.Fork() };
    }

    /// <summary>Takes in the base and every entry.</summary>
    public void DigestTo(FingerprintBuilder digest)
    {
        ArgumentNullException.ThrowIfNull(digest);
        digest.Add(Base);
        digest.Add(_count);
        for (int i = 0; i < _count; i++)
        {
            digest.Add(At(i));
        }
    }
}
