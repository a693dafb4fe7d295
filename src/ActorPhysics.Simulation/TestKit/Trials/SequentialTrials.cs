using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using static ActorPhysics.Simulation.TestKit.Trials.TrialFailedException;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>
/// The trials of every machine. Each does one more thing to an instance than to its reference, so a difference names its cause. A trial relies on those before it.
/// </summary>
internal sealed class SequentialTrials(StateMachineDefinition machine, Script script, ImmutableArray<ScriptStep> steps)
{
    private const string QueryAdvice = "Query runs on one replica only, so it must not change the state. Make the change a command.";
    private const string SnapshotAdvice = "Capture must write every field that Apply or Query reads. Look for one that it leaves out or that Restore does not bring back, "
        + "and for a dependence on the order of dictionaries and sets.";

    /// <param name="destinations">Where effects may go; null for anywhere.</param>
    public void TryCommands(IReadOnlyCollection<string>? destinations)
    {
        var reference = new BareMachine(machine);
        var replica = new LoneReplica(machine);
        foreach (ScriptStep step in steps)
        {
            ApplyContext context = replica.Prepare(step);
            TrialOutcome expected =
                Guard($"Apply threw on {step}", "Report a rejection in the result: an exception halts the replica.",
                    () => reference.Apply(context, step.Payload));
            RequireSame(replica.Apply(step), expected, "On a second instance with the same commands", step, FailureReport.Contract);
            if (destinations is not null && TestApply.UnknownDestination(expected.Effects, destinations) is { } unknown)
            {
                throw new TrialFailedException($"{step} emits {unknown}");
            }
        }

        RequireSameState(replica.Bare, reference, "Two instances that applied the same commands capture different states", FailureReport.Contract);
    }

    public void TryQueries()
    {
        if (script.Queries.IsEmpty)
        {
            return;
        }

        SeededRandom random = SeededRandom.For(script.Seed, 32);
        var reference = new BareMachine(machine);
        var replica = new LoneReplica(machine);
        foreach (ScriptStep step in steps)
        {
            DrawnOperation query = random.Pick(script.Queries);
            if (replica.MistakeOf(query) is { } mistake)
            {
                throw new TrialFailedException($"The query {query.Operation} changes the state. {mistake}");
            }

            TrialOutcome answer = replica.Bare.Ask(query);
            RequireSame(replica.Bare.Ask(query), answer, "Asked a second time", query.Operation, $"An answer may depend on the state and the query alone. {QueryAdvice}");
            RequireSameState(replica.Bare, reference, $"The query {query.Operation} changes the state", QueryAdvice);
            TrialOutcome expected = reference.Apply(replica.Prepare(step), step.Payload);
            RequireSame(replica.Apply(step), expected, "On an instance that has answered queries", step, QueryAdvice);
        }

        RequireSameAnswers(replica.Bare, reference, script.Queries, "On an instance that has answered queries", QueryAdvice);
    }

    public void TrySnapshots()
    {
        SeededRandom random = SeededRandom.For(script.Seed, 33);
        var reference = new BareMachine(machine);
        var replica = new LoneReplica(machine);
        foreach (ScriptStep step in steps)
        {
            if (!random.OneIn(6))
            {
                Apply(step);
                continue;
            }

            Payload before = replica.Bare.State();
            using (IStateCapture capture = replica.Bare.Capture())
            {
                Apply(step);
                if (!replica.Bare.Write(capture).Equals(before))
                {
                    throw new TrialFailedException($"{step} changes a capture that was taken before it. Capture an immutable value, or use StateCapture.JsonNow.");
                }
            }

            replica = Guard($"The snapshot after {step} does not restore", SnapshotAdvice, () => LoneReplica.Restore(machine, replica.Snapshot()));
            RequireSameAnswers(replica.Bare, reference, script.Queries, "After a restart from a snapshot", SnapshotAdvice);
        }

        RequireSameState(replica.Bare, reference, "An instance that restarted from snapshots comes to another state than one that did not", SnapshotAdvice);

        void Apply(ScriptStep step)
        {
            TrialOutcome expected = reference.Apply(replica.Prepare(step), step.Payload);
            RequireSame(replica.Apply(step), expected, "After a restart from a snapshot", step, SnapshotAdvice);
        }
    }

    public static void RequireSameAnswers(BareMachine actual, BareMachine expected, IEnumerable<DrawnOperation> queries, string when, string advice)
    {
        foreach (DrawnOperation query in queries)
        {
            RequireSame(actual.Ask(query), expected.Ask(query), when, query.Operation, advice);
        }
    }

    public static void RequireSameState(BareMachine actual, BareMachine expected, string finding, string advice) => RequireState(actual, expected.State(), finding, advice);

    public static void RequireState(BareMachine actual, Payload expected, string finding, string advice)
    {
        if (actual.State() is var state && !state.Equals(expected))
        {
            int same = state.Bytes.AsSpan().CommonPrefixLength(expected.Bytes);
            throw new TrialFailedException($"{finding}: it has {state.Excerpt(same)} instead of {expected.Excerpt(same)}. {advice}");
        }
    }
}
