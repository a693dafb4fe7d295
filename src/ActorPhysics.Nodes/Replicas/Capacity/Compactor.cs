using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Capacity;

/// <summary>
/// Takes snapshots ahead of schedule when the state has shrunk or room is short. Deleted data lives on in every kept snapshot and in the log between them,
/// so a compaction replaces them all. See docs/operations/capacity.md.
/// </summary>
internal sealed class Compactor(ReplicaEngine engine, INodeCapacity capacity, ReplicaSettings settings, WakeTimer timer)
{
    private const long MinGainBytes = 256 * 1024;
    private const long MinLogBytes = 1024 * 1024;

    // What the store rewrites when it merges its first two levels.
    private const long CompactionBytes = 768 * 1024 * 1024;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PauseWhenTight = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinMeasurePause = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MaxMeasurePause = TimeSpan.FromHours(1);

    private readonly DiskReclaimer? _reclaimer = settings.Machine.Disk is null ? null : new();
    private long _peakBytes = engine.Stepper.SnapshotBytes;
    private long _snapshotBytes = engine.Stepper.SnapshotBytes;
    private long _olderSnapshotBytes = engine.Stepper.SnapshotBytes;
    private LogIndex? _snapshotAt;
    private long _reservedBytes;
    private long _logFloorBytes;
    private long _gainBytes;
    private int _owedSnapshots;
    private int _owedEntries;
    private MonotonicTime _steppedAt;
    private MonotonicTime _measuredAt;
    private TimeSpan _measurePause = MinMeasurePause;

    /// <summary>Null for a state in memory.</summary>
    public CheckpointSchedule? Checkpoints { get; } = settings.Machine.Disk is { } disk ? new(engine, disk, settings) : null;

    private bool IsOnDisk => settings.Machine.Disk is not null;

    /// <summary>The most that is reserved for files that the store rewrites.</summary>
    private long RewriteBytes => CompactionBytes + (_snapshotBytes / 4);

    private bool HasNewEntries => engine.Boundaries.Applied > engine.Boundaries.SnapshotThrough;

    /// <summary>Call at the end of each batch.</summary>
    public void Review(MonotonicTime now)
    {
        if (engine.Halt is not null || engine.Role is LineRole.Starting or LineRole.Retired)
        {
            return;
        }

        long size = engine.StateBytes;
        bool isTight = capacity.Reading.IsTight;
        ReserveDisk(size, now);
        Plan(size, isTight, now);
        Checkpoints?.Review(now);
        Reclaim(now);
        if (_owedEntries > 0 || (_owedSnapshots > 0 && HasNewEntries))
        {
            TimeSpan pause = isTight ? PauseWhenTight : Pause;
            timer.Start(pause);
            if (now.Since(_steppedAt) >= pause && !engine.Stepper.IsCapturing)
            {
                _steppedAt = now;
                Step(size, now);
            }
        }
        else if (engine.State.SizeBytes is null && HasNewEntries && size + engine.Log.RetainedBytes >= Math.Min(MinLogBytes, capacity.MaxStateBytes))
        {
            Measure(size, isUrgent: isTight || size + engine.Log.RetainedBytes >= capacity.MaxStateBytes, now);
        }
    }

    public void Stop() => Reserve(0);

    private void Plan(long size, bool isTight, MonotonicTime now)
    {
        long log = engine.Log.RetainedBytes;
        _peakBytes = Math.Max(_peakBytes, size);
        _logFloorBytes = Math.Min(_logFloorBytes, log);
        bool hasShrunk = _peakBytes - size >= Math.Max(MinGainBytes, _peakBytes / (isTight ? 16 : 2));
        if (hasShrunk || (isTight && log - _logFloorBytes >= Math.Max(MinLogBytes, size / 4)))
        {
            _steppedAt = _owedEntries > 0 || isTight ? _steppedAt : now;
            _gainBytes += _peakBytes - size;
            (_peakBytes, _logFloorBytes, _measurePause) = (size, log, MinMeasurePause);

            // On disk, the first checkpoints still have the files that the deletions are about to replace.
            Owe(settings.KeptSnapshots + (IsOnDisk ? 2 : 0));
            _reclaimer?.OnShrunk(now);
        }
    }

    /// <summary>Waits for the end of a compaction, whose last checkpoint shows what the store has freed by itself.</summary>
    private void Reclaim(MonotonicTime now)
    {
        if (_reclaimer is not { IsActive: true } || _owedEntries > 0 || engine.State.Database is not { } database)
        {
            return;
        }

        timer.Start(Pause);
        if (_reclaimer.Review(database, Math.Min(RewriteBytes, capacity.Reading.FreeDiskBytes / 2), now))
        {
            // The first step may find no new entry to take a snapshot at.
            Owe(settings.KeptSnapshots + 1);
        }
    }

    /// <summary>Followers compact at their own pace, so the leader writes some more entries than it needs itself.</summary>
    private void Owe(int snapshots) => (_owedSnapshots, _owedEntries) = (snapshots, snapshots + 2);

    private void Step(long size, MonotonicTime now)
    {
        if (_owedSnapshots > 0 && HasNewEntries)
        {
            if (!TrySnapshot(size, now))
            {
                return;
            }

            _owedSnapshots--;
        }
        else if (IsOnDisk && _owedSnapshots > 0 && engine.Boundaries.Appended > engine.Boundaries.Applied)
        {
            // A slow commit must not use up the entries: one old checkpoint keeps all the deleted values.
            return;
        }

        if (_owedEntries > 0 && --_owedEntries > 0)
        {
            // Each snapshot needs a position of its own, also in an idle group.
            engine.Propose(CommandKind.NoteTime, []);
        }
        else
        {
            capacity.Released(_gainBytes);
            _gainBytes = 0;
        }
    }

    /// <summary>Only a snapshot shows the size of a machine that does not report it. The pauses double while these show no gain.</summary>
    private void Measure(long size, bool isUrgent, MonotonicTime now)
    {
        timer.Start(Pause);
        if (now.Since(_measuredAt) >= (isUrgent ? MinMeasurePause : _measurePause) && !engine.Stepper.IsCapturing && TrySnapshot(size, now))
        {
            (_measuredAt, _measurePause) = (now, _measurePause * 2 < MaxMeasurePause ? _measurePause * 2 : MaxMeasurePause);
        }
    }

    /// <summary>A snapshot that cannot fit would only take the journal's room.</summary>
    private bool TrySnapshot(long size, MonotonicTime now)
    {
        bool mayFit = IsOnDisk || size < capacity.Reading.FreeDiskBytes || engine.State.SizeBytes is null;
        if (mayFit)
        {
            engine.Step(new SnapshotRequested(now, isUrgent: capacity.Reading.IsTight));
        }

        return mayFit;
    }

    /// <summary>Every kept snapshot will reach the state's size, and one more is written before the oldest is deleted.</summary>
    private void ReserveDisk(long size, MonotonicTime now)
    {
        if (engine.Boundaries.SnapshotThrough != _snapshotAt)
        {
            (_snapshotAt, _measuredAt) = (engine.Boundaries.SnapshotThrough, now);
            (_olderSnapshotBytes, _snapshotBytes) = (_snapshotBytes, engine.Stepper.SnapshotBytes);
        }

        // Checkpoints share their files, except those that compactions have rewritten since.
        Reserve(IsOnDisk ? Math.Min(size, RewriteBytes)
            : size + Math.Max(0, size - _snapshotBytes) + ((settings.KeptSnapshots - 1) * Math.Max(0, size - _olderSnapshotBytes)));
    }

    private void Reserve(long bytes)
    {
        if (bytes != _reservedBytes)
        {
            capacity.ReserveDisk(bytes - _reservedBytes);
            _reservedBytes = bytes;
        }
    }
}
