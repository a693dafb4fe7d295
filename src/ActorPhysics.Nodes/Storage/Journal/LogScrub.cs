using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Scrubbing;

namespace ActorPhysics.Nodes.Storage.Journal;

/// <summary>Opens a new segment, has the compactor empty all earlier ones, and deletes their files, which are otherwise kept for reuse.</summary>
internal sealed class LogScrub(SegmentShelf shelf, CommandQueue<LogCommand> queue) : IJournalScrub, ILogWork
{
    private const string Working = "the journal is being rewritten";

    private volatile string _obstacle = Working;
    private volatile bool _isDone;
    private ulong? _lastOld;

    public string? Advance()
    {
        if (!_isDone && !queue.TryAdd(LogCommand.Run(this)))
        {
            Abandon(WriteAheadJournal.ClosedFault);
        }

        return _isDone ? null : _obstacle;
    }

    public void RunOnLogThread(LogWriter writer)
    {
        // A deletion that still waits would let the compactor copy its records.
        writer.Flush();
        LogState log = writer.State;
        _obstacle = (writer.Fault ?? shelf.DiskFull)?.Detail ?? (log.Segments[0].IsUnreadable ? "a segment of the journal is damaged" : Working);
        if (writer.Fault is not null || log.DeletionQueue.Count > 0)
        {
            return;
        }

        _lastOld ??= log.Active.Number;
        if (log.Active.Number == _lastOld && !writer.TryRollWithoutWaiting())
        {
            return;
        }

        log.ScrubsThrough = Math.Max(log.ScrubsThrough, _lastOld.Value);
        if (log.Segments[0].Number > _lastOld && !_isDone)
        {
            shelf.DeleteSpares(then: () => _isDone = true);
        }
    }

    public void Abandon(JournalFault fault) => _obstacle = fault.Detail;
}
