using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Nodes.Replicas.Capacity;

/// <summary>
/// Says when a state on disk gets a checkpoint, which is cheap whatever the state's size. That bounds the log's memory, and the time that a replay
/// takes after a crash. See docs/design/disk-storage.md.
/// </summary>
internal sealed class CheckpointSchedule(ReplicaEngine engine, NodeStore disk, ReplicaSettings settings)
{
    // About what the objects of a log entry take.
    private const int EntryOverheadBytes = 128;

    private LogIndex _countedThrough = engine.Boundaries.SnapshotThrough;
    private long _countedBytes;
    private TimeSpan _applyTime;
    private KeyRange? _owned = engine.State.Ownership?.Owned;

    // Whether the checkpoint under way was due by time alone.
    private bool _isEarly;

    private long LogShareBytes => Math.Min(disk.LogBytesPerSnapshot, settings.Options.SnapshotEveryBytes);

    public void OnApplied(TimeSpan taken) => _applyTime += taken;

    public void Review(MonotonicTime now)
    {
        for (_countedThrough = LogIndex.Max(_countedThrough, engine.Boundaries.SnapshotThrough); _countedThrough < engine.Boundaries.Applied;)
        {
            _countedThrough = _countedThrough.Next;
            _countedBytes += BytesAt(_countedThrough);
        }

        // One small entry moves a whole range, and a restart should not do that again.
        KeyRange? owned = engine.State.Ownership?.Owned;
        bool isDue = owned != _owned || _countedBytes >= LogShareBytes;
        bool isReplayLong = _applyTime >= settings.SnapshotEveryApplyTime;
        if ((isDue || isReplayLong) && engine.Boundaries.Applied > engine.Boundaries.SnapshotThrough && !engine.Stepper.IsCapturing)
        {
            _countedBytes = 0;
            _applyTime = TimeSpan.Zero;
            _owned = owned;
            _isEarly = !isDue;
            engine.Step(new SnapshotRequested(now, isUrgent: true));
        }
    }

    /// <summary>An early checkpoint leaves the log its share. Otherwise a peer that was away for seconds would need the whole state.</summary>
    public SnapshotCaptured AddHoldTo(SnapshotCaptured captured)
    {
        bool holds = _isEarly && settings.Capacity?.Reading.IsTight != true;
        _isEarly = false;
        if (!holds)
        {
            return captured;
        }

        long entries = (long)engine.Log.End.DistanceFrom(engine.Log.Base.Index);
        long excessBytes = engine.Log.RetainedBytes + (entries * EntryOverheadBytes) - LogShareBytes;

        // At least one entry goes, because only a trim deletes the older checkpoints.
        LogIndex through = engine.Log.Base.Index.Next;
        for (; excessBytes > 0 && through < engine.Log.End; through = through.Next)
        {
            excessBytes -= BytesAt(through);
        }

        through = LogIndex.Min(through, captured.KeepsLogAfter ?? through);
        return new SnapshotCaptured(captured.Now, captured.Proof, captured.Snapshot) { KeepsLogAfter = through };
    }

    private long BytesAt(LogIndex index) => engine.Log.SizeAt(index) + EntryOverheadBytes;
}
