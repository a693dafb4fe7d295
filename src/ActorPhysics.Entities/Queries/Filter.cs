namespace ActorPhysics.Entities.Queries;

/// <summary>A query's conditions in disjunctive normal form: a state matches if it meets all conditions of any alternative.</summary>
internal sealed class Filter
{
    /// <summary>Each range costs a page one round trip to every shard, and each alternative takes at least one range.</summary>
    public const int MaxRanges = 128;

    public static readonly Filter All = new([[]]);
    public static readonly Filter None = new([]);

    private Filter(IEnumerable<Condition[]> alternatives)
    {
        Alternatives = [.. alternatives.Where(each => !Contradict(each, each)).Select(WithoutImplied).Take(MaxRanges + 1)];
        RequireFewRanges(Alternatives.Length);
    }

    /// <summary>Invariant: a member that an alternative compares for equality is in none of its other conditions.</summary>
    public Condition[][] Alternatives { get; }

    public bool IsAll => Array.Exists(Alternatives, each => each is []);

    public static Filter AllOf(params IEnumerable<Condition> conditions) => new([[.. conditions]]);

    public static Filter AnyOf(IEnumerable<Condition> conditions) => new(conditions.Select(each => new[] { each }));

    /// <summary>True only if no state can meet both.</summary>
    public static bool AreDisjoint(Condition[] one, Condition[] other) => Contradict(one, other) || Contradict(other, one);

    public static void RequireFewRanges(int ranges)
    {
        if (ranges > MaxRanges)
        {
            throw Refusal(
                $"A query reads at most {MaxRanges} ranges of indexes. Each value of a list, each || and each != adds one, and && multiplies them. "
                + "Split it into several queries, or use Scan.");
        }
    }

#pragma warning disable MA0015 // The argument is that of the public method.
    public static ArgumentException Refusal(string reason) => new(reason);
#pragma warning restore MA0015

    public Filter And(Filter other) => new(from own in Alternatives from added in other.Alternatives select (Condition[])[.. own, .. added]);

    public Filter Or(Filter other) => IsAll || other.IsAll ? All : new([.. Alternatives, .. other.Alternatives]);

    private static bool Contradict(Condition[] one, Condition[] other) => one.Any(
        equal => equal.Comparison == Comparison.Equal && other.Any(each => each.Member == equal.Member && !each.HoldsFor(equal.Value)));

    private static Condition[] WithoutImplied(Condition[] conditions)
    {
        Condition[] equal = [.. conditions.Where(each => each.Comparison == Comparison.Equal).DistinctBy(each => each.Member)];
        return [.. equal, .. conditions.Where(each => equal.All(other => other.Member != each.Member)).Distinct()];
    }
}
