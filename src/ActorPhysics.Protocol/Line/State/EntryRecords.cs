using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Protocol.Line.State;

/// <summary>
/// The journal records that hold entries, oldest first, with the highest index in each. Pruned branches stay until a trim passes them.
/// In a long log one item stands for a run of small records, which are then deleted together.
/// </summary>
internal sealed class EntryRecords
{
    private const int ExactItems = 256;
    private const int RunBytes = 64 * 1024;

    private readonly List<(RecordNumber Record, LogIndex Highest)> _items = [];
    private long _lastBytes;

    public void Add(RecordNumber record, IReadOnlyList<LogEntry> entries)
    {
        LogIndex highest = entries[^1].Position.Index;
        if (_items.Count > ExactItems && _lastBytes < RunBytes && entries[0].Position.Index == _items[^1].Highest.Next)
        {
            _items[^1] = (_items[^1].Record, highest);
        }
        else
        {
            _items.Add((record, highest));
            _lastBytes = 0;
        }

        for (int i = 0; i < entries.Count; i++)
        {
            _lastBytes += entries[i].SizeBytes;
        }
    }

    public void RemoveThrough(LogIndex trimmed) => _items.RemoveRange(0, _items.TakeWhile(item => item.Highest <= trimmed).Count());

    public bool TryPeek(out (RecordNumber Record, LogIndex Highest) oldest)
    {
        oldest = _items.FirstOrDefault();
        return _items.Count > 0;
    }

    public EntryRecords Fork()
    {
        var fork = new EntryRecords { _lastBytes = _lastBytes };
        fork._items.AddRange(_items);
        return fork;
    }
}
