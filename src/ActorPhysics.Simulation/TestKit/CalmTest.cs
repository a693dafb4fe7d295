using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Crdts;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>Searches for the shortest execution which shows that a type, a query or an invariant needs coordination. It refutes and does not prove.</summary>
public static class CalmTest
{
    /// <summary>Tests your own type. Two states are equal if their encodings are.</summary>
    /// <param name="updates">What a replica may do at each step. Two to four that conflict are enough.</param>
    public static CalmTest<TState, TUpdate> For<TState, TUpdate>(Crdt<TState, TUpdate> type, params IEnumerable<TUpdate> updates)
        where TState : notnull => new(new CustomModel<TState, TUpdate>(type), [.. updates]);

    /// <summary>Tests built-in types. Queries and invariants see the space as a map of its keys.</summary>
    public static CalmTest<CrdtValue, CrdtUpdate> For(params IEnumerable<CrdtUpdate> updates) => new(new StoreModel(), [.. updates]);
}

/// <summary>Each check throws <see cref="CalmCounterexampleException"/> if it finds a counterexample. Change the bounds with <c>with</c>.</summary>
public sealed record CalmTest<TState, TUpdate>
{
    internal CalmTest(ICalmModel<TState, TUpdate> model, TUpdate[] updates) =>
        (Model, Updates) = (model, updates.Length > 0 ? updates : throw new ArgumentException("Name at least one update.", nameof(updates)));

    /// <summary>From 2 to 5.</summary>
    public int Replicas { get; init; } = 3;

    /// <summary>The most updates and merges in one execution.</summary>
    public int MaxSteps { get; init; } = 6;

    /// <summary>The search stops after this many distinct states of all replicas together.</summary>
    public int MaxStates { get; init; } = 50_000;

    /// <summary>Updates that every replica has applied before the first step.</summary>
    public IReadOnlyList<TUpdate> Setup { get; init; } = [];

    internal ICalmModel<TState, TUpdate> Model { get; }

    internal TUpdate[] Updates { get; }

    /// <summary>Merge must be commutative, associative and idempotent, have the empty state as its identity, and leave its arguments unchanged.</summary>
    public CalmSummary CheckMergeLaws() => new CalmSearch<TState, TUpdate>(this) { ChecksLaws = true }.Run();

    /// <summary>No update or merge may lower the answer. For a boolean query, true must stay true.</summary>
    public CalmSummary CheckMonotone<TAnswer>(string name, Func<TState, TAnswer> query)
        where TAnswer : IComparable<TAnswer> => CheckMonotone(name, query, static (before, after) => Comparer<TAnswer>.Default.Compare(before, after) <= 0);

    /// <param name="isAtMost">The order of answers, such as "is a subset of".</param>
    public CalmSummary CheckMonotone<TAnswer>(string name, Func<TState, TAnswer> query, Func<TAnswer, TAnswer, bool> isAtMost) => new CalmSearch<TState, TUpdate>(this)
    {
        Violation = (before, after) =>
            isAtMost(query(before), query(after)) ? null : $"The query '{name}' is not monotone: it went from {Show(query(before))} to {Show(query(after))}.",
    }.Run();

    /// <summary>Each replica refuses the updates that would break the invariant locally. No merge may break it.</summary>
    /// <exception cref="InvalidOperationException">The invariant does not hold before the first step.</exception>
    public CalmSummary CheckInvariant(string name, Func<TState, bool> holds) => new CalmSearch<TState, TUpdate>(this)
    {
        Allows = holds,
        Violation = (_, after) => holds(after) ? null : $"The invariant '{name}' holds at each replica, but not after they merge. It needs coordination or escrow.",
    }.Run();

    private static string Show(object? answer) =>
        answer is System.Collections.IEnumerable items and not string ? $"[{string.Join(", ", items.Cast<object>())}]" : $"{answer}";
}

/// <summary>How far a search went without finding a counterexample.</summary>
/// <param name="Steps">Every execution of up to this many steps was checked.</param>
public sealed record CalmSummary(int Steps, int States)
{
    public override string ToString() => $"No counterexample of up to {Steps} steps ({States} states). This is not a proof.";
}

/// <summary>The message gives the violation and an execution with the fewest steps that shows it.</summary>
internal sealed class CalmCounterexampleException : Exception
{
    internal CalmCounterexampleException(string violation, IReadOnlyList<string> steps, Exception? cause)
        : base(string.Join('\n', steps.Select((step, index) => $"  {index + 1}. {step}").Prepend(violation)), cause) => Steps = steps;

    public IReadOnlyList<string> Steps { get; }
}
