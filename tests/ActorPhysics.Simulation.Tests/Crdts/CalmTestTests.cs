using System.Collections.Immutable;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.TestKit;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Crdts;
using static ActorPhysics.Protocol.Crdts.CrdtUpdate;

namespace ActorPhysics.Simulation.Tests.Crdts;

public sealed class CalmTestTests
{
    [Fact]
    public void Each_broken_merge_law_is_named_with_its_shortest_execution()
    {
        AssertRefuted("not idempotent", 1, CalmTest.For(new Merging((a, b) => a + b), 1, 2).CheckMergeLaws);
        AssertRefuted("not commutative", 2, CalmTest.For(new Merging((a, b) => b == 0 ? a : b), 1, 2).CheckMergeLaws);
        AssertRefuted("not associative", 3, CalmTest.For(new Merging((a, b) => a * b == 3 ? 1 : Math.Max(a, b)), 1, 2, 3).CheckMergeLaws);
        AssertRefuted("not the identity", 1, CalmTest.For(new Merging(Math.Min), 1).CheckMergeLaws);
        AssertRefuted("DivideByZero", 1, CalmTest.For(new Merging((a, b) => b / a), 1).CheckMergeLaws);
        AssertRefuted("Merge changed its argument", 1, CalmTest.For(new InPlace(), 1).CheckMergeLaws);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Lawful_types_are_not_refuted()
    {
        Assert.Equal(6, CalmTest.For(Numbers.Type, 1, 2).CheckMergeLaws().Steps);
        Assert.Equal(4, (CalmTest.For(new Votes(), "a", "B") with { MaxSteps = 4 }).CheckMergeLaws().Steps);
        Assert.Equal(3, (CalmTest.For(Add("k", "x"), Remove("k", "x"), Increment("k").In("f"), Delete("k")) with { MaxSteps = 3 }).CheckMergeLaws().Steps);
    }

    [Fact]
    public void Membership_is_monotone_only_without_removes()
    {
        static bool HasX(CrdtValue space) => space["s"].Elements.Contains("x");

        AssertRefuted("from True to False", 2, () => CalmTest.For(Add("s", "x"), Remove("s", "x")).CheckMonotone("has x", HasX));
        Assert.Equal(6, CalmTest.For(Include("s", "x")).CheckMonotone("has x", HasX).Steps);
        Assert.Equal(6, CalmTest.For(Numbers.Type, 1, 2).CheckMonotone("all", set => set, (before, after) => before.IsSubsetOf(after)).Steps);
    }

    [Fact]
    public void A_lower_bound_does_not_survive_concurrent_decrements()
    {
        var test = CalmTest.For(Decrement("seats")) with { Setup = [Increment("seats")] };

        Assert.Equal(
            [
                """replica 1: Increment seats by -1 -> {"seats":0}""",
                """replica 2: Increment seats by -1 -> {"seats":0}""",
                """replica 1: merge replica 2 -> {"seats":-1}""",
            ],
            Assert.Throws<CalmCounterexampleException>(() => test.CheckInvariant("never below zero", space => space["seats"].Number >= 0)).Steps);
        Assert.Equal(6, test.CheckInvariant("at most one", space => space["seats"].Number <= 1).Steps);
    }

    [Fact]
    public void A_search_claims_no_more_than_it_checked()
    {
        Assert.Equal(1, (CalmTest.For(Increment("n")) with { MaxStates = 2 }).CheckMergeLaws().Steps);
        Assert.Throws<InvalidOperationException>(CalmTest.For(Remove("s", "x")).CheckMergeLaws);
        Assert.Throws<InvalidOperationException>(() => CalmTest.For(Increment("n")).CheckInvariant("positive", space => space["n"].Number > 0));
    }

    private static void AssertRefuted(string violation, int steps, Func<CalmSummary> check)
    {
        CalmCounterexampleException found = Assert.Throws<CalmCounterexampleException>(check);
        Assert.Contains(violation, found.Message, StringComparison.Ordinal);
        Assert.Equal(steps, found.Steps.Count);
    }

    private sealed class Merging(Func<int, int, int> merge) : Crdt<int, int>("number")
    {
        public override int Empty => 0;

        public override int Delta(int state, int update, Dot dot) => update;

        public override int Merge(int state, int other) => merge(state, other);
    }

    private sealed class Votes() : Crdt<ImmutableSortedDictionary<string, int>, string>("votes")
    {
        public override ImmutableSortedDictionary<string, int> Empty => ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

        public override ImmutableSortedDictionary<string, int> Delta(ImmutableSortedDictionary<string, int> state, string update, Dot dot) =>
            Empty.Add($"{update}/{dot.Origin}", state.GetValueOrDefault($"{update}/{dot.Origin}") + 1);

        public override ImmutableSortedDictionary<string, int> Merge(ImmutableSortedDictionary<string, int> state, ImmutableSortedDictionary<string, int> other) =>
            state.SetItems(other.Where(each => each.Value > state.GetValueOrDefault(each.Key)));
    }

    private sealed class InPlace() : Crdt<SortedSet<int>, int>("in-place")
    {
        public override SortedSet<int> Empty => [];

        public override SortedSet<int> Delta(SortedSet<int> state, int update, Dot dot) => [update];

        public override SortedSet<int> Merge(SortedSet<int> state, SortedSet<int> other)
        {
            state.UnionWith(other);
            return state;
        }
    }
}
