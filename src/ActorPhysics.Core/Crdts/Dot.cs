namespace ActorPhysics.Protocol.Crdts;

/// <summary>Identifies one update, and is never reused. <c>default</c> is no update.</summary>
/// <param name="Origin">The writer. It makes its updates one at a time and has seen all of its earlier ones.</param>
/// <param name="Sequence">Rises with each update of the writer, from 1.</param>
public readonly record struct Dot(ulong Origin, ulong Sequence) : IComparable<Dot>
{
    public int CompareTo(Dot other) => (Origin, Sequence).CompareTo((other.Origin, other.Sequence));
}

/// <summary>Where and when an update is made.</summary>
/// <param name="TimeMicroseconds">The wall clock. It only orders concurrent writes of a last-writer register.</param>
/// <param name="Member">The same across restarts on one disk.</param>
/// <param name="Run">Drawn at random whenever the replica starts.</param>
internal readonly record struct UpdateContext(Dot Dot, ulong TimeMicroseconds, ulong Member, ulong Run)
{
    /// <summary>The last update of this origin that every member has seen. The store sets it.</summary>
    public ulong StableSequence { get; init; }
}

/// <summary>Operations on immutable arrays that hold at most one dot per origin, in order.</summary>
internal static class Dots
{
    /// <summary>Reads <paramref name="seen"/> as a version vector.</summary>
    public static ulong SequenceOf(this Dot[] seen, ulong origin)
    {
        int at = ~Array.BinarySearch(seen, new Dot(origin, 0));
        return at >= 0 && at < seen.Length && seen[at].Origin == origin ? seen[at].Sequence : 0;
    }

    public static bool Covers(this Dot[] seen, Dot dot) => dot.Sequence <= seen.SequenceOf(dot.Origin);

    public static Dot[] With(this Dot[] dots, Dot dot) =>
        dots.Length == 0 || (dots is [var only] && only.Origin == dot.Origin) ? [dot] : [.. dots.Where(each => each.Origin != dot.Origin).Append(dot).Order()];

    public static Dot[] Without(this Dot[] dots, Dot[] seen) => Array.FindAll(dots, dot => !seen.Covers(dot));

    public static Dot[] Latest(IEnumerable<Dot> dots) => [.. dots.OrderDescending().DistinctBy(dot => dot.Origin).Reverse()];
}

/// <summary>The version vectors of two stores that are being merged.</summary>
internal sealed record MergeClocks(Dot[] Mine, Dot[] Theirs)
{
    /// <summary>A dot that one side has seen and no longer holds was removed there.</summary>
    public Dot[] Join(Dot[] mine, Dot[] theirs) =>
        [.. mine.Where(dot => Array.IndexOf(theirs, dot) >= 0 || !Theirs.Covers(dot)).Concat(theirs.Without(Mine)).Order()];
}
