using ActorPhysics.Core;

namespace ActorPhysics.Nodes.Storage.Journal;

/// <summary>Where a record lies: its segment, the offset of its first byte in the segment's file, and the size of its payload.</summary>
internal readonly record struct RecordLocation(ulong Segment, uint OffsetBytes, int PayloadBytes)
{
    public int SizeBytes => RecordFormat.SizeBytes(PayloadBytes);
}

/// <summary>The locations of a stream's live records, by sequence: a queue that can also be looked into and changed in place.</summary>
internal sealed class RecordIndex
{
    private readonly RecordLocations _locations = new();
    private ulong _head;

    public int Count { get; private set; }

    public RecordLocation this[int position]
    {
        get => _locations[Slot(position)];
        set => _locations[Slot(position)] = value;
    }

    public void Add(RecordLocation location)
    {
        Count++;
        this[Count - 1] = location;
    }

    public RecordLocation RemoveFirst()
    {
        RecordLocation first = this[0];
        _locations.Remove(_head++);
        Count--;
        return first;
    }

    public RecordLocation RemoveLast()
    {
        RecordLocation last = this[Count - 1];
        Count--;
        return last;
    }

    private ulong Slot(int position)
    {
        Invariant.Require((uint)position < (uint)Count, "JournalIndex", "a record is looked up outside its stream");
        return _head + (ulong)position;
    }
}
