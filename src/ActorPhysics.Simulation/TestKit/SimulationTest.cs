using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Scenarios;
using ActorPhysics.Simulation.Shrinking;
using ActorPhysics.Simulation.TestKit.Trials;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>
/// Tests your state machine as a replicated one: on simulated nodes that crash, lose messages, fill their disks and drift apart in time, with
/// clients that retry, from any test framework:
/// <code>
/// SimulationTest.Of(() => new Counter())
///     .Drawing((random, client, number) => new Increment(random.Below(10)))
///     .Asking((random, client, number) => new Total())
///     .Seeds(1, 50)
///     .Run();
/// </code>
/// Each seed also tries queries, snapshots, transactions, splits and merges one by one, as far as the machine supports them.
/// A seed is a world: the same seed and the same code give the same run. docs/engine/testing-your-state-machine.md tells more.
/// </summary>
public static class SimulationTest
{
    /// <summary>A test of a machine. The payloads are JSON unless <paramref name="codecs"/> says otherwise.</summary>
    /// <param name="create">Makes a fresh machine; called for every replica, at every restart.</param>
    /// <param name="name">For reports and scenarios.</param>
    /// <param name="codecs">How commands, results, queries and answers travel.</param>
    public static SimulationTest<TCommand, TResult, TQuery, TAnswer> Of<TCommand, TResult, TQuery, TAnswer>(
        Func<StateMachine<TCommand, TResult, TQuery, TAnswer>> create,
        string name = "machine-under-test",
        StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
    {
        ArgumentNullException.ThrowIfNull(create);
        return new(new TestSetup<TCommand, TResult, TQuery, TAnswer>(TextForms.RequireName(name), create, codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json));
    }

    /// <summary>Judges the answers by a specification, as the test's own <c>JudgedBy</c> does by a function.</summary>
    public static SimulationTest<TCommand, TResult, TQuery, TAnswer> JudgedBy<TCommand, TResult, TQuery, TAnswer, TState>(
        this SimulationTest<TCommand, TResult, TQuery, TAnswer> test, Specification<TState, TCommand, TResult> specification, Func<TState, TQuery, TAnswer>? answer = null)
        where TState : IEquatable<TState>
        where TResult : IEquatable<TResult>
    {
        ArgumentNullException.ThrowIfNull(test);
        ArgumentNullException.ThrowIfNull(specification);
        return test.JudgedBy(
            specification.Initial,
            (state, command) =>
            {
                SpecificationStep<TState, TResult> step = specification.Apply(state, command);
                return (step.State, step.Result);
            },
            answer);
    }
}

/// <summary>A test of one state machine; see <see cref="SimulationTest"/>. Immutable: each call gives another test.</summary>
public sealed class SimulationTest<TCommand, TResult, TQuery, TAnswer>
{
    private readonly TestSetup<TCommand, TResult, TQuery, TAnswer> _setup;

    internal SimulationTest(TestSetup<TCommand, TResult, TQuery, TAnswer> setup) => _setup = setup;

    /// <summary>Generates the clients' commands. The number is unique within a run. Take all randomness from the given generator.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Drawing(Func<SeededRandom, int, ulong, TCommand> draw) => new(_setup with { Draw = draw });

    /// <summary>Generates the clients' queries. By default they send none.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Asking(Func<SeededRandom, int, ulong, TQuery> ask) => new(_setup with { Ask = ask });

    /// <summary>
    /// Judges the answers by a specification of your own. Without one the machine is its own specification: a copy of it, applied to the same
    /// commands one after the other, without faults, must give the same answers.
    /// </summary>
    /// <param name="initial">The first state.</param>
    /// <param name="apply">What each command should do; it leaves the state that it is given as it is.</param>
    /// <param name="answer">What each query should be answered; without it the machine itself is asked.</param>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> JudgedBy<TState>(
        TState initial, Func<TState, TCommand, (TState State, TResult Result)> apply, Func<TState, TQuery, TAnswer>? answer = null)
    {
        ArgumentNullException.ThrowIfNull(apply);
        return JudgedBy(initial, (state, _, command) => apply(state, command), answer);
    }

    /// <summary>Judges the answers by a specification that depends on the context, such as its time or its machine version.</summary>
    /// <param name="initial">The first state.</param>
    /// <param name="apply">What each command should do; it leaves the state that it is given as it is.</param>
    /// <param name="answer">What each query should be answered; without it the machine itself is asked.</param>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> JudgedBy<TState>(
        TState initial, Func<TState, ApplyContext, TCommand, (TState State, TResult Result)> apply, Func<TState, TQuery, TAnswer>? answer = null)
    {
        ArgumentNullException.ThrowIfNull(apply);
        StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs = _setup.Codecs;
        return new(_setup with
        {
            Specify = machine => new SpecifiedModel<TCommand, TResult, TQuery, TAnswer, TState>(machine, initial, apply, answer, codecs),
        });
    }

    /// <summary>
    /// The version that you register the machine with. Groups begin at 1, and the leader raises it. Without this call, a machine that is
    /// <see cref="IVersioned{TCommand,TQuery}"/> runs the highest version that the drawn commands need or at which its behaviour changes.
    /// </summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Version(int version)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        return new(_setup with { Version = version });
    }

    /// <summary>Also tests a rolling upgrade from the class that is deployed now. Its types may be others, as long as the encodings agree.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> UpgradingFrom<TOldCommand, TOldResult, TOldQuery, TOldAnswer>(
        Func<StateMachine<TOldCommand, TOldResult, TOldQuery, TOldAnswer>> previous) =>
        UpgradingFrom(SimulationTest.Of(previous, _setup.Name, _setup.Codecs as StateMachineCodecs<TOldCommand, TOldResult, TOldQuery, TOldAnswer>));

    /// <summary>Also tests a rolling upgrade from the machine of another test, with that test's codecs, version, commands and queries.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> UpgradingFrom<TOldCommand, TOldResult, TOldQuery, TOldAnswer>(
        SimulationTest<TOldCommand, TOldResult, TOldQuery, TOldAnswer> previous)
    {
        ArgumentNullException.ThrowIfNull(previous);
        return new(_setup with { Previous = previous.AsPrevious(typeof(TCommand)) });
    }

    /// <summary>The kinds of space in which a machine that is <see cref="IPartitioned{TCommand,TQuery}"/> is split and merged: both by default, or none.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> ShardedBy(params ShardingKind[] kinds)
    {
        ArgumentNullException.ThrowIfNull(kinds);
        return Array.TrueForAll(kinds, Enum.IsDefined) ? new(_setup with { Shardings = [.. kinds] }) : throw new ArgumentOutOfRangeException(nameof(kinds));
    }

    /// <summary>All destinations that the application registers deliverers for. An effect to any other fails the test.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> EmittingTo(params string[] destinations)
    {
        ArgumentNullException.ThrowIfNull(destinations);
        return new(_setup with { Destinations = [.. destinations] });
    }

    /// <summary>A rule about the state that must hold after every command, by what the machine answers to a query.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Always(string rule, TQuery query, Func<TAnswer, bool> holds) =>
        Add(rule, machine => machine.Query(query) is var answer && holds(answer) ? null : $": the state answers {answer}");

    /// <summary>A rule about the machine that must hold after every command.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Always(string rule, Func<StateMachine<TCommand, TResult, TQuery, TAnswer>, bool> holds) =>
        Add(rule, machine => holds(machine) ? null : "");

    /// <summary>Changes each plan that a seed draws: <c>plan => plan with { … }</c>. A plan that says all by itself makes a fixed test.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> With(Func<SimulationPlan, SimulationPlan> change)
    {
        Func<SimulationPlan, SimulationPlan> before = _setup.Change;
        return new(_setup with { Change = plan => change(before(plan)) });
    }

    /// <summary>Which seeds to run, both ends included. The variables ACTORPHYSICS_SEED=42 and ACTORPHYSICS_SEEDS=1..5000 overrule it.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Seeds(ulong first, ulong last)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(last, first);
        return new(_setup with { FirstSeed = first, LastSeed = last });
    }

    /// <summary>Runs each seed twice and compares the runs. This finds nondeterminism that all replicas of one run share.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Twice() => new(_setup with { RunsTwice = true });

    /// <summary>The budget for shrinking a failure; null turns shrinking off.</summary>
    public SimulationTest<TCommand, TResult, TQuery, TAnswer> Shrinking(ShrinkBudget? budget) => new(_setup with { Shrinking = budget });

    /// <summary>Runs all seeds, one after the other.</summary>
    /// <exception cref="SimulationFailedException">A run failed. The message gives the likely cause and how to replay it.</exception>
    /// <exception cref="InvalidOperationException">The test is not complete, the machine cannot restore its first state, or nothing ever happened.</exception>
    public SimulationSummary Run()
    {
        TestDeployment<TCommand, TResult, TQuery, TAnswer> deployment = Deploy();
        (ulong first, ulong last) = SeedChoice.Of(_setup.FirstSeed, _setup.LastSeed, Environment.GetEnvironmentVariable);
        SimulationSummary summary = SimulationSummary.Nothing;
        for (ulong seed = first; ; seed++)
        {
            SimulationResult result = RunOne(deployment, PlanOf(seed), _setup.Shrinking);
            if (_setup.RunsTwice && SimulationRun.Execute(result.Plan, deployment.Workload) is var again && again.TraceHash != result.TraceHash)
            {
                throw Failed(deployment, result, Differs(result, again), shrunk: null);
            }

            summary = summary.With(result);
            if (seed == last)
            {
                return summary.Answered > 0 ? summary : throw new InvalidOperationException($"No operation was ever answered, so nothing was tested: {summary}.");
            }
        }
    }

    /// <summary>Runs one seed, without shrinking.</summary>
    /// <param name="seed">The seed to run.</param>
    /// <param name="log">Receives a readable trace.</param>
    /// <exception cref="SimulationFailedException">Something went wrong.</exception>
    public SimulationResult Replay(ulong seed, TextWriter? log = null) => RunOne(Deploy(), PlanOf(seed), shrinking: null, log);

    /// <summary>Runs a scenario from a failure report, and checks the outcome that it expects.</summary>
    /// <exception cref="ScenarioFormatException">It cannot be read.</exception>
    /// <exception cref="SimulationFailedException">Something went wrong that the scenario does not expect.</exception>
    /// <exception cref="InvalidOperationException">What the scenario expects did not happen: perhaps it is mended, and the scenario can now expect <c>clean</c>.</exception>
    public SimulationResult Play(string scenario, TextWriter? log = null)
    {
        var read = SimulationScenario.Parse(scenario);
        TestDeployment<TCommand, TResult, TQuery, TAnswer> deployment = Deploy();
        SimulationResult result = deployment.Drawing(workload => log is null ? read.Run(workload) : read.Run(workload, log));
        return read.Expected.Complaint(result.Diagnosis) switch
        {
            null => result,
            _ when result.Diagnosis is { } diagnosis => throw Failed(deployment, result, diagnosis, shrunk: null),
            { } complaint => throw new InvalidOperationException($"The scenario {complaint}."),
        };
    }

    /// <summary>Records the first seed's commands with their results and effects, and a snapshot, for <see cref="ReplayTest"/>. Check the file in.</summary>
    /// <param name="path">A new file whose name ends in <c>.jsonl</c>.</param>
    /// <exception cref="IOException">The file exists. A recording is never overwritten, because that would approve a change.</exception>
    /// <exception cref="InvalidOperationException">The machine is versioned and the test names no version, or the machine does not replay its own recording.</exception>
    public void Record(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        TestDeployment<TCommand, TResult, TQuery, TAnswer> deployment = Deploy();
        if (deployment.VersionNote is not null)
        {
            throw new InvalidOperationException("A recording holds the machine's version. Call Version(n) with the version that you register.");
        }

        Script script = deployment.ScriptOf(PlanOf(_setup.FirstSeed));
        Recording.Write(path, deployment.Workload.Machine, _setup.ReplyNames, script);
    }

    private SimulationResult RunOne(TestDeployment<TCommand, TResult, TQuery, TAnswer> deployment,
        SimulationPlan plan, ShrinkBudget? shrinking, TextWriter? log = null)
    {
        TrialFailedException? trial = deployment.Try(plan);
        SimulationResult result = deployment.Drawing(workload => log is null ? SimulationRun.Execute(plan, workload) : SimulationRun.Execute(plan, workload, log));
        if (result.Diagnosis is not null || trial is not null)
        {
            bool shrinks = result.Diagnosis is not null && shrinking is not null;
            throw Failed(deployment, result, result.Diagnosis, shrinks ? Shrinker.Shrink(result, deployment.Workload, shrinking!) : null, trial);
        }

        return result;
    }

    private static Diagnosis Differs(SimulationResult first, SimulationResult second) => Diagnosis.Of(
    [
        new Evidence(Symptom.StatesDiverged, InvariantNames.StateMachineSafety,
            $"two runs of one plan have the trace hashes {first.TraceHash:x16} and {second.TraceHash:x16}", TimeSpan.Zero),
    ])!;

    private SimulationFailedException Failed(
        TestDeployment<TCommand, TResult, TQuery, TAnswer> deployment, SimulationResult result, Diagnosis? diagnosis,
            ShrunkFailure? shrunk, TrialFailedException? trial = null)
    {
        string[] rules = [.. _setup.Rules.Select(rule => rule.Name)];
        string message = FailureReport.Write(_setup.Name, result.Plan.Seed, diagnosis, rules, shrunk, new[] { trial?.Message, deployment.VersionNote }.OfType<string>());
        diagnosis ??= Diagnosis.Of([new Evidence(Symptom.StatesDiverged, InvariantNames.StateMachineSafety, trial!.Message, TimeSpan.Zero)])!;
        return new SimulationFailedException(message, result.Plan.Seed, diagnosis, result, shrunk, trial?.InnerException);
    }

    private SimulationPlan PlanOf(ulong seed) => _setup.Change(Swarm.Draw(seed));

    private TestDeployment<TCommand, TResult, TQuery, TAnswer> Deploy() => new(_setup, PlanOf(_setup.FirstSeed));

    private PreviousClass AsPrevious(Type newCommand) => new(
        (name, version) => (_setup with { Name = name }).Define(_setup.Create, version),
        _setup.Version,
        _setup.Draw is null ? null : new MachineWorkload<TCommand, TResult, TQuery, TAnswer>(_setup, int.MaxValue),
        command => _setup.Codecs.Command.TryDecode(command.Payload, out TCommand? own, out _) ? new(own!, Payload.Of(_setup.Codecs.Command, own).Bytes, IsQuery: false) : command,
        SharesCommandType: newCommand == typeof(TCommand));

    private SimulationTest<TCommand, TResult, TQuery, TAnswer> Add(string rule, Func<StateMachine<TCommand, TResult, TQuery, TAnswer>, string?> complaint) =>
        new(_setup with { Rules = _setup.Rules.Add(new StateRule<TCommand, TResult, TQuery, TAnswer>(TextForms.RequireName(rule), complaint)) });
}
