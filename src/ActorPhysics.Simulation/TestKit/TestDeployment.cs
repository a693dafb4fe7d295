using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.TestKit.Trials;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>A test's machine as it will be deployed: its version, the class before it, and the trials that follow from its interfaces.</summary>
internal sealed class TestDeployment<TCommand, TResult, TQuery, TAnswer>
{
    private const int ProbedCommands = 2000;
    private const int TriedCommands = 100;

    private readonly TestSetup<TCommand, TResult, TQuery, TAnswer> _setup;
    private readonly StateMachineDefinition? _old;

    // Draws under any version.
    private readonly MachineWorkload<TCommand, TResult, TQuery, TAnswer> _clients;
    private readonly bool _isTransactional;

    /// <param name="plan">Says how many clients draw. The same for every seed, so that a seed replays under the version that it failed with.</param>
    /// <exception cref="InvalidOperationException">The test is not complete or contradicts itself, or the machine cannot restore its first state.</exception>
    public TestDeployment(TestSetup<TCommand, TResult, TQuery, TAnswer> setup, SimulationPlan plan)
    {
        _setup = setup.Draw is not null ? setup : throw new InvalidOperationException("The test has no commands. Call Drawing((random, client, number) => …).");
        _clients = new MachineWorkload<TCommand, TResult, TQuery, TAnswer>(setup, int.MaxValue);
        _clients.Machine.RequireRestorable();
        _isTransactional = setup.Create() is ITransactional<TCommand, TResult, TQuery, TAnswer>;
        var sample = new Lazy<Script>(() => Script.Draw(_clients, plan, ProbedCommands));
        if (setup.Previous is { } previous)
        {
            _old = previous.Define(setup.Name, previous.Version ?? VersionProbe.Of(previous.Define(setup.Name, 1), OldSample(previous), least: 1));
        }

        int version = setup.Version ?? Math.Max(_old?.Version ?? 1, _clients.IsVersioned ? VersionProbe.Of(_clients.Machine, sample.Value, least: 2) : 1);
        Workload = version >= (_old?.Version ?? 1)
            ? new MachineWorkload<TCommand, TResult, TQuery, TAnswer>(setup, version)
            : throw new InvalidOperationException($"The machine has version {version}, and the previous class has version {_old!.Version}. A version never falls.");

        Script OldSample(PreviousClass previous)
        {
            if (previous.Clients is { } clients)
            {
                return Script.Draw(clients, plan, ProbedCommands);
            }

            // Of one shared type, the previous class would be given the new commands too.
            ReplicatedState leader = new LoneReplica(_clients.Machine).State;
            int? newest = sample.Value.Commands.Max(command => Script.VersionOf(leader, command));
            return sample.Value with { Commands = sample.Value.Commands.RemoveAll(command => previous.SharesCommandType && newest > 1 && Script.VersionOf(leader, command) == newest) };
        }
    }

    public MachineWorkload<TCommand, TResult, TQuery, TAnswer> Workload { get; private set; }

    /// <summary>For a failure's report; null if the test names the version, or the machine has none.</summary>
    public string? VersionNote => _setup.Version is null && _clients.IsVersioned
        ? $"The test names no version, so it ran version {Workload.Machine.Version}, which its commands or the machine's behaviour suggest. Call Version(n) with the version that you register."
        : null;

    /// <summary>Runs something that draws from <see cref="Workload"/>, and again under a higher version if it drew a command that needs one.</summary>
    /// <exception cref="InvalidOperationException">The test names a version, and a command needs a higher one.</exception>
    public T Drawing<T>(Func<MachineWorkload<TCommand, TResult, TQuery, TAnswer>, T> run)
    {
        while (true)
        {
            try
            {
                if (run(Workload) is var result && Workload.TooNew is null)
                {
                    return result;
                }
            }
            catch (InvalidOperationException) when (Workload.TooNew is not null)
            {
                // A simulated run takes the exception in; a script does not.
            }

            (object command, int version) = Workload.TooNew!.Value;
            Workload = _setup.Version is null
                ? new MachineWorkload<TCommand, TResult, TQuery, TAnswer>(_setup, version)
                : throw new InvalidOperationException($"{command} needs version {version}, and the test names version {_setup.Version}. Register the machine with version {version}, and name that.");
        }
    }

    public Script ScriptOf(SimulationPlan plan) => Drawing(workload => Script.Draw(workload, plan, TriedCommands));

    /// <summary>Runs the trials of a seed. Returns the first failure, or null.</summary>
    public TrialFailedException? Try(SimulationPlan plan)
    {
        Script script = ScriptOf(plan);
        StateMachineDefinition machine = Workload.Machine;
        ImmutableArray<ScriptStep> steps = script.StepsOf(machine);
        try
        {
            var sequential = new SequentialTrials(machine, script, steps);
            sequential.TryCommands(_setup.Destinations);
            sequential.TryQueries();
            sequential.TrySnapshots();
            if (_isTransactional)
            {
                new TransactionTrial(machine, script, steps).Run();
            }

            foreach (ShardingKind kind in machine.IsPartitioned ? _setup.Shardings : [])
            {
                new SplitTrial(machine, script, steps, kind).Run();
            }

            if (_setup.Previous is { } previous)
            {
                Script? earlier = previous.Clients is { } clients ? Script.Draw(clients, plan with { Seed = ~plan.Seed }, TriedCommands) : null;
                new UpgradeTrial(machine, _setup.ReplyNames, script, _old!, earlier, previous).Run(_setup.Shardings.IsEmpty ? null : _setup.Shardings[0]);
            }

            return null;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return fault as TrialFailedException ?? new TrialFailedException($"The machine threw {fault.GetType().Name}: {fault.Message}", fault);
        }
    }
}
