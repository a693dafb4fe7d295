using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Protocol.Line.Log;

/// <summary>Consecutive entries that leave memory together. Each is the last one written for its index in the page's range of journal records.</summary>
/// <param name="Bytes">The size of the entries; an estimate once an evicted page has been cut.</param>
internal readonly record struct LogPage(LogIndex First, LogIndex Last, RecordNumber FirstRecord, RecordNumber LastRecord, long Bytes)
{
    public int Count => (int)Last.Next.DistanceFrom(First);

    public bool Contains(LogIndex index) => First <= index && index <= Last;

    public LogPage CutTo(LogIndex first, LogIndex last)
    {
        LogPage cut = this with { First = LogIndex.Max(First, first), Last = LogIndex.Min(Last, last) };
        return cut with { Bytes = Bytes * cut.Count / Count };
    }
}
