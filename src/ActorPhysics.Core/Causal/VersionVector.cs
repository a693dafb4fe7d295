using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Causal;

/// <summary>A set of events without gaps: the last one of each origin.</summary>
internal sealed class VersionVector
{
    private readonly SortedList<ulong, ulong> _last = [];

    public VersionVector(params IEnumerable<Dot> dots) => Add(dots);

    /// <summary>In the order of their origins.</summary>
    public IEnumerable<Dot> Dots => _last.Select(entry => new Dot(entry.Key, entry.Value));

    /// <summary>The number of events in the set.</summary>
    public long Count { get; private set; }

    public ulong this[ulong origin] => _last.TryGetValue(origin, out ulong last) ? last : 0;

    public bool Covers(Dot dot) => dot.Sequence <= this[dot.Origin];

    public bool Covers(IEnumerable<Dot> dots) => dots.All(Covers);

    /// <summary>Adds the event and the earlier ones of its origin.</summary>
    public void Add(Dot dot)
    {
        ulong last = this[dot.Origin];
        if (dot.Sequence > last)
        {
            _last[dot.Origin] = dot.Sequence;
            Count += (long)(dot.Sequence - last);
        }
    }

    public void Add(IEnumerable<Dot> dots)
    {
        foreach (Dot dot in dots)
        {
            Add(dot);
        }
    }

    public VersionVector Intersect(VersionVector other) => new(Dots.Select(dot => dot with { Sequence = Math.Min(dot.Sequence, other[dot.Origin]) }));
}
