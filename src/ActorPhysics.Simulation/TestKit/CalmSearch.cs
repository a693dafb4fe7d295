using System.Collections.Immutable;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>A breadth-first search of executions, so the first counterexample is a shortest one. States are numbered, and the empty state is 0.</summary>
internal sealed class CalmSearch<TState, TUpdate>(CalmTest<TState, TUpdate> test)
{
    private const int Empty = 0;

    private readonly List<(byte[] Bytes, TState Value)> _states = [];
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly Dictionary<(int, int), int> _merges = [];
    private readonly Dictionary<(int State, int Update, Dot Dot), int?> _deltas = [];

    public bool ChecksLaws { get; init; }

    /// <summary>Whether a replica accepts an update that leads to this state.</summary>
    public Func<TState, bool> Allows { get; init; } = static _ => true;

    /// <summary>Judges a replica's state before and after a step.</summary>
    public Func<TState, TState, string?> Violation { get; init; } = static (_, _) => null;

    public CalmSummary Run()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(test.Replicas, 2);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(test.Replicas, 5);
        ArgumentOutOfRangeException.ThrowIfLessThan(test.MaxSteps, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(test.MaxStates, 1);
        Step[] choices =
        [
            .. from at in Enumerable.Range(0, test.Replicas) from update in Enumerable.Range(0, test.Updates.Length) select new Step(at, IsMerge: false, update),
            .. from at in Enumerable.Range(0, test.Replicas) from other in Enumerable.Range(0, test.Replicas) where other != at select new Step(at, IsMerge: true, other),
        ];
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var open = new Queue<World>([Start()]);
        while (open.TryDequeue(out World? world) && world.Depth < test.MaxSteps)
        {
            if (seen.Count >= test.MaxStates)
            {
                return new CalmSummary(world.Depth, seen.Count);
            }

            foreach (Step step in choices)
            {
                if (Explore(world, step, seen) is { } next)
                {
                    open.Enqueue(next);
                }
            }
        }

        return _deltas.Values.Any(delta => delta is not null)
            ? new CalmSummary(test.MaxSteps, seen.Count)
            : throw new InvalidOperationException("Every update was refused, so nothing was checked.");
    }

    private World Start()
    {
        int state = Number(test.Model.Empty);
        foreach ((int index, TUpdate update) in test.Setup.Index())
        {
            byte[]? delta = test.Model.Delta(_states[state].Bytes, update, new Dot((ulong)test.Replicas + 1, (ulong)index + 1));
            state = Merge(state, Number(delta ?? throw new InvalidOperationException($"The setup update '{update}' was refused.")));
        }

        return Allows(_states[state].Value)
            ? new World(null, default, 0, [.. Enumerable.Repeat(state, test.Replicas)], [.. new ulong[test.Replicas]], [])
            : throw new InvalidOperationException($"The invariant does not hold at the start, in {Show(state)}. Establish it with Setup.");
    }

    /// <summary>Takes and checks a step. Returns the world after it, if that is new.</summary>
    private World? Explore(World world, Step step, HashSet<string> seen)
    {
        try
        {
            if (Take(world, step) is not { } next)
            {
                return null;
            }

            bool isNew = seen.Add($"{string.Join(',', next.States)} {string.Join(',', next.Sequences)} {string.Join(',', next.Deltas)}");
            string? violation = Violation(_states[world.States[step.At]].Value, _states[next.States[step.At]].Value)
                ?? (isNew && ChecksLaws ? BrokenLaws([.. next.Deltas.Union(next.States).Add(Empty)]).FirstOrDefault() : null);
            return violation is not null ? throw new CalmCounterexampleException(violation, StepsTo(next), cause: null) : isNew ? next : null;
        }
        catch (Exception fault) when (fault is not CalmCounterexampleException)
        {
            throw new CalmCounterexampleException($"{fault.GetType().Name}: {fault.Message}", [.. StepsTo(world), Show(step)], fault);
        }
    }

    private World? Take(World world, Step step)
    {
        int state = world.States[step.At];
        World next = world with { Parent = world, Step = step, Depth = world.Depth + 1 };
        if (step.IsMerge)
        {
            return next with { States = world.States.SetItem(step.At, Merge(state, world.States[step.Argument])) };
        }

        var dot = new Dot((ulong)step.At + 1, world.Sequences[step.At] + 1);
        if (!_deltas.TryGetValue((state, step.Argument, dot), out int? known))
        {
            _deltas[(state, step.Argument, dot)] = known = test.Model.Delta(_states[state].Bytes, test.Updates[step.Argument], dot) is { } bytes ? Number(bytes) : null;
        }

        return known is not { } delta || !Allows(_states[Merge(state, delta)].Value) ? null : next with
        {
            States = world.States.SetItem(step.At, Merge(state, delta)),
            Sequences = world.Sequences.SetItem(step.At, dot.Sequence),
            Deltas = ChecksLaws ? world.Deltas.Add(delta) : world.Deltas,
        };
    }

    private IEnumerable<string> BrokenLaws(int[] states)
    {
        foreach (int a in states.Where(a => Merge(a, a) != a))
        {
            yield return $"Merge is not idempotent: for a = {Show(a)}, merge(a, a) = {Show(Merge(a, a))}.";
        }

        (int A, int B)[] pairs = [.. states.SelectMany(_ => states, (a, b) => (a, b))];
        foreach ((int a, int b) in pairs.Where(pair => Merge(pair.A, pair.B) != Merge(pair.B, pair.A)))
        {
            yield return $"Merge is not commutative: for a = {Show(a)} and b = {Show(b)}, merge(a, b) = {Show(Merge(a, b))} but merge(b, a) = {Show(Merge(b, a))}.";
        }

        foreach ((int a, int b) in pairs)
        {
            foreach (int c in states.Where(c => Merge(Merge(a, b), c) != Merge(a, Merge(b, c))))
            {
                yield return $"Merge is not associative: for a = {Show(a)}, b = {Show(b)} and c = {Show(c)}, "
                    + $"merge(merge(a, b), c) = {Show(Merge(Merge(a, b), c))} but merge(a, merge(b, c)) = {Show(Merge(a, Merge(b, c)))}.";
            }
        }

        foreach (int a in states.Where(a => Merge(Empty, a) != a))
        {
            yield return $"Empty is not the identity of merge: for a = {Show(a)}, merge(Empty, a) = {Show(Merge(Empty, a))}.";
        }
    }

    private int Merge(int a, int b) =>
        _merges.TryGetValue((a, b), out int merged) ? merged : _merges[(a, b)] = Number(test.Model.Merge(_states[a].Bytes, _states[b].Bytes));

    private int Number(byte[] state)
    {
        string key = Convert.ToBase64String(state);
        if (_numbers.TryAdd(key, _states.Count))
        {
            _states.Add((state, test.Model.Decode(state)));
        }

        return _numbers[key];
    }

    private string[] StepsTo(World world) => world.Parent is null ? [] : [.. StepsTo(world.Parent), $"{Show(world.Step)} -> {Show(world.States[world.Step.At])}"];

    private string Show(int state) => test.Model.Show(_states[state].Bytes);

    private string Show(Step step) => $"replica {step.At + 1}: " + (step.IsMerge ? $"merge replica {step.Argument + 1}" : $"{test.Updates[step.Argument]}");

    /// <param name="Argument">The index of the update, or of the other replica.</param>
    private readonly record struct Step(int At, bool IsMerge, int Argument);

    private sealed record World(World? Parent, Step Step, int Depth, ImmutableArray<int> States, ImmutableArray<ulong> Sequences, ImmutableSortedSet<int> Deltas);
}
