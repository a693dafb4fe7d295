using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>
/// A value that is the sum or join of its updates. Recent updates are separate parts, so that a delete removes only those it saw. An origin combines
/// its own stable parts and says so in its next delta: every replica then combines the same ones, whenever it learns of stability.
/// </summary>
internal abstract class AccumulatorState<T>(string type) : CrdtState(type)
{
    /// <summary>Per origin. Further unstable updates are combined with the last part.</summary>
    private const int MaxUnstableParts = 16;

    public override Dot[] Writers => Dots.Latest(Parts.Select(static part => part.Dot));

    public override bool IsLive => Parts.Count > 0;

    /// <summary>Ordered by dot.</summary>
    protected List<Part> Parts { get; set; } = new(1);

    public override void Delete(Dot[] seen) => Parts.RemoveAll(part => seen.Covers(part.Dot));

    public override void Merge(CrdtState other, MergeClocks clocks)
    {
        var theirs = (AccumulatorState<T>)other;
        Dot[] kept = clocks.Join([.. Parts.Select(static part => part.Dot)], [.. theirs.Parts.Select(static part => part.Dot)]);

        // Only its origin changes a part, so the side that has seen more of that origin has the newer content.
        Parts = [.. kept.Select(dot => (clocks.Theirs.SequenceOf(dot.Origin) > clocks.Mine.SequenceOf(dot.Origin) ? theirs : this).Find(dot)!)];
    }

    /// <summary>The writer's stable parts, if there are several; and its last part, if it may not add another.</summary>
    protected (List<Part> Stable, Part? Last) PartsToCombine(UpdateContext context)
    {
        List<Part> own = Parts.FindAll(part => part.Dot.Origin == context.Dot.Origin);
        List<Part> stable = own.FindAll(part => part.Dot.Sequence <= context.StableSequence);
        return (stable.Count > 1 ? stable : [], own.Count - stable.Count >= MaxUnstableParts ? own[^1] : null);
    }

    protected Part? Find(Dot dot) => Parts.Find(part => part.Dot == dot);

    protected Part Add(Dot dot, T value)
    {
        var added = new Part(dot, value);
        Parts.Insert(Parts.FindLastIndex(part => part.Dot.CompareTo(dot) < 0) + 1, added);
        return added;
    }

    protected sealed class Part(Dot dot, T value)
    {
        public Dot Dot { get; } = dot;

        public T Value { get; set; } = value;
    }
}
