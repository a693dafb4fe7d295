using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>
/// Tests your entities on a simulated cluster with crashes, partitions, wrong clocks, splits and merges. See docs/guide/entities-simulation.md.
/// </summary>
public sealed class EntitySimulation
{
    /// <summary>Calls <see cref="EntityRegistration.AddEntity{TEntity}"/> as your nodes do.</summary>
    public required Action<StateMachineRegistry> Register { get; init; }

    /// <summary>
    /// One round of a caller. Four callers repeat it until the faults are healed. A refusal, timeout or unknown outcome ends the round, and any other exception
    /// fails the test. Take all randomness from the given generator.
    /// </summary>
    public required Func<EntityClient, SeededRandom, Task> Workload { get; init; }

    /// <summary>Runs in the end, when no message, answer or transaction is under way. It throws to fail the test.</summary>
    public required Func<EntityClient, Task> Check { get; init; }

    /// <summary>For the entities' constructors.</summary>
    public IServiceProvider? Services { get; init; }

    /// <summary>Stand-ins for the systems that the entities call. Some answers are lost, so calls are repeated.</summary>
    public EffectDeliverers Effects { get; init; } = new();

    /// <summary>The simulated time between the last round and the check, for timers to fire.</summary>
    public TimeSpan SettleTime { get; init; }

    /// <summary>Runs the seeds one after the other, both ends included. The variables ACTORPHYSICS_SEED=42 and ACTORPHYSICS_SEEDS=1..5000 overrule them.</summary>
    /// <param name="create">Called for each seed, so that what it captures starts afresh.</param>
    /// <param name="log">Receives a readable trace.</param>
    /// <exception cref="SimulationFailedException">A run failed. What your code threw is the inner exception.</exception>
    public static SimulationSummary Run(ulong firstSeed, ulong lastSeed, Func<EntitySimulation> create, TextWriter? log = null)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentOutOfRangeException.ThrowIfLessThan(lastSeed, firstSeed);
        (ulong seed, ulong last) = SeedChoice.Of(firstSeed, lastSeed, Environment.GetEnvironmentVariable);
        SimulationSummary summary = SimulationSummary.Nothing;
        do
        {
            summary = summary.With(create().RunOne(seed, log));
        }
        while (seed++ < last);
        return summary;
    }

    private SimulationResult RunOne(ulong seed, TextWriter? log)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(SettleTime, TimeSpan.Zero);
        StateMachineRegistry machines = StateMachineRegistry.WithBuiltIns();
        Register(machines);
        Application? application = null;
        SpacePlan plan = EntitySwarm.Draw(seed, (run, random) => application = new Application(this, machines, run, random));
        plan = plan with { World = plan.World with { LivenessLimit = plan.World.LivenessLimit + SettleTime } };
        SimulationResult result = (log is null ? SpaceRun.Execute(plan) : SpaceRun.Execute(plan, log)).Outcome;
        return result.Diagnosis is not { } diagnosis ? result : throw new SimulationFailedException(
            $"Seed {seed} failed: {application!.Thrown?.Message ?? diagnosis.Root.Detail}{Environment.NewLine}Replay it with {SeedChoice.OneVariable}={seed}.",
            seed, diagnosis, result, shrunk: null, application.Thrown);
    }

    private sealed class Application(EntitySimulation test, StateMachineRegistry machines, SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
    {
        public override StateMachineRegistry Machines => machines;

        public override IServiceProvider? Services => test.Services;

        public override EffectDeliverers Effects => test.Effects;

        public Exception? Thrown { get; private set; }

        public override Judgement Judge() => new([]);

        /// <summary>The rest of a policy would not fit into a run of a few seconds.</summary>
        public override NodeOptions Configure(NodeOptions options)
        {
            options = base.Configure(options);
            IEnumerable<DestinationPolicySettings> limits = Effects.Policies.Where(each => each.Value.MaxRunningPerKey is not null)
                .Select(each => new DestinationPolicySettings { Name = each.Key, MaxRunningPerKey = each.Value.MaxRunningPerKey });
            return options with { Effects = options.Effects with { Policies = [.. options.Effects.Policies, .. limits] } };
        }

        protected override async Task RoundAsync(EntityClient client)
        {
            try
            {
                await test.Workload(client, Random).ConfigureAwait(false);
            }
            catch (Exception fault) when (fault is EntityException or not RequestException)
            {
                Thrown ??= fault;
                throw;
            }
        }

        protected override async Task CheckAsync(EntityClient client)
        {
            // By then the slowest handler of a call in doubt has run.
            await DelayAsync(client, test.SettleTime + (Run.Plan.World.Options.ElectionTimeoutMaximum * 2)).ConfigureAwait(false);
            await UntilAsync(client, () => Run.Driver.IsIdle && Run.Living.All(IsAtRest)).ConfigureAwait(false);
            try
            {
                await test.Check(client).ConfigureAwait(false);
            }
            catch (Exception fault)
            {
                Thrown ??= fault;
                throw;
            }
        }

        private bool IsAtRest(SimulatedGroup group) =>
            Run.LeaderOf(group.Founding.Group)?.Actor is { Engine.State.Queues.AreEmpty: true, Transactions: not { HasLocks: true } } leader
            && leader.Boundaries.Applied == leader.Boundaries.Appended;
    }
}
