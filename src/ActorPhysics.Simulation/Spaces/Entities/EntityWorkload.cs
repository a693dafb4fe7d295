using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Causal.Values;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>An application of entities in a run. Its clients repeat a round until the faults are healed, and then it checks the result.</summary>
internal abstract class EntityWorkload(SpaceRun run, SeededRandom random) : IWorldPart
{
    private const ulong CachePurpose = 151;
    private const ulong LanePurpose = 152;
    private const int Processes = 2;
    private const int CallersPerProcess = 2;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private Task? _work;
    private string _trouble = "";
    private WorldTime _servedAt;
    private WorldTime _lastLateArrival;

    public abstract StateMachineRegistry Machines { get; }

    /// <summary>What a node of a later version runs. Clients stay on <see cref="Machines"/>.</summary>
    public virtual StateMachineRegistry NextMachines => Machines;

    public abstract IServiceProvider? Services { get; }

    public abstract EffectDeliverers Effects { get; }

    /// <summary>Whether an orderly stop first lets the running calls end.</summary>
    public virtual bool DrainsCalls => false;

    /// <summary>Whether handlers and calls to other systems take no time, and no answer is lost.</summary>
    public virtual bool IsInstant => false;

    public StepBudget Budget { get; } = new(run);

    public Tally Tally { get; } = new();

    /// <summary>How many rounds ended with an answer, and how many in doubt.</summary>
    public (int Answered, int Unknown) Rounds { get; private set; }

    public IEnumerable<KeyValuePair<string, int>> Counts => Tally.Counts;

    public virtual (Symptom Symptom, string What)? Unfinished =>
        _work is { IsCompletedSuccessfully: true } ? null : (Symptom.Unanswered, $"the clients of entities have not finished. {_trouble}".TrimEnd());

    protected SpaceRun Run => run;

    protected SeededRandom Random => random;

    protected List<EntityClient> Clients { get; } = [];

    /// <summary>A way to other systems, and their names, in the place of <see cref="Effects"/>.</summary>
    public virtual (IEffectCarrier, string[])? CarrierOf(NodeProcess process) => null;

    public virtual NodeOptions Configure(NodeOptions options) => options with
    {
        Effects = options.Effects with { Timeout = TimeSpan.FromSeconds(1), MaxAttempts = 50 },
        Store = options.Store with { ActiveStateBytes = SeededRandom.For(run.Plan.World.Seed, CachePurpose).Pick([0, 1, 1 << 20, 1 << 20]) },
        Transactions = new TransactionSettings { InDoubtAfter = TimeSpan.FromSeconds(1) },
    };

    public virtual void Start()
    {
        var network = new ClientNetwork(run.Cluster, random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = run.Plan.HasReliableClients, DelayOf = DelayOf };
        Clients.AddRange(Enumerable.Range(1, Processes).Select(number => Connect(new ClientProcess($"client {number}", network, run.Plan.World.Clients, random.Fork()))));
        Spawn(Clients[0], _work = WorkAsync());
    }

    public bool IsServedSince(WorldTime since) => _servedAt >= since;

    public abstract Judgement Judge();

    /// <summary>Adds what the other workloads of a run expect of a later build.</summary>
    protected static StateMachineRegistry AsNextBuild(StateMachineRegistry machines)
    {
        CrdtWorkload.AddTypeTo(machines.Crdts);
        return machines;
    }

    /// <summary>If the task throws, so does the run.</summary>
    protected static void Spawn(EntityClient client, Task task) => ((ClientProcess)TestAccess.ConnectionOf(client).Options.Runtime).Watch(task);

    protected static Task DelayAsync(EntityClient client, TimeSpan delay) =>
        Task.Delay(delay + TimeSpan.FromMilliseconds(1), TestAccess.ConnectionOf(client).Options.Clock);

    protected static async Task UntilAsync(EntityClient client, Func<bool> condition)
    {
        while (!condition())
        {
            await DelayAsync(client, PollInterval).ConfigureAwait(false);
        }
    }

    protected abstract Task RoundAsync(EntityClient client);

    /// <summary>Called once, when all rounds have ended and every late request has arrived.</summary>
    protected abstract Task CheckAsync(EntityClient client);

    protected EntityClient Connect(ClientProcess process)
    {
        int abortsUntilHot = SeededRandom.For(run.Plan.World.Seed, LanePurpose).Pick([0, 0, 1, 3]);
        EntityClient client = TestAccess.NewClient(process.Client, Machines, Services, abortsUntilHot);
        return client;
    }

    /// <summary>Returns whether the cluster answered. An <see cref="EntityException"/> is not the work of a fault, and is thrown.</summary>
    protected async Task<bool> TryAsync(Task attempt)
    {
        try
        {
            await attempt.ConfigureAwait(false);
            return true;
        }
        catch (RequestException failure) when (failure is not EntityException)
        {
            run.Trace?.Note($"a client of entities hears: {failure.Message}");
            _trouble = failure.Message;
            Rounds = (Rounds.Answered, Rounds.Unknown + (failure.MayHaveTakenEffect ? 1 : 0));
            return failure is RefusedException;
        }
    }

    private async Task WorkAsync()
    {
        Task[] callers = [.. Clients.SelectMany(client => Enumerable.Repeat(client, CallersPerProcess)).Select(RepeatAsync)];
        Array.ForEach(callers, caller => Spawn(Clients[0], caller));
        await Task.WhenAll(callers).ConfigureAwait(false);
        await UntilAsync(Clients[0], () => run.Events.Now > _lastLateArrival).ConfigureAwait(false);
        await CheckAsync(Clients[0].WithTimeout(run.Plan.World.LivenessLimit)).ConfigureAwait(false);
    }

    private async Task RepeatAsync(EntityClient client)
    {
        await DelayAsync(client, run.Plan.World.Options.ElectionTimeoutMaximum).ConfigureAwait(false);
        while (run.MayBegin)
        {
            WorldTime began = run.Events.Now;
            if (await TryAsync(run.Clients.AdmitAsync(() => RoundAsync(client))).ConfigureAwait(false))
            {
                (_servedAt, Rounds) = (WorldTime.Max(_servedAt, began), (Rounds.Answered + 1, Rounds.Unknown));
            }

            await DelayAsync(client, random.Exponential(run.Plan.World.Clients.ThinkTime)).ConfigureAwait(false);
        }
    }

    /// <summary>Some calls arrive after the copy that the client has sent in their place.</summary>
    private TimeSpan DelayOf(RequestKind kind, ReadOnlySpan<byte> operation)
    {
        TimeSpan delay = kind == RequestKind.Entity && !run.Cluster.Network.IsHealed && random.OneIn(10)
            ? random.Between(TimeSpan.Zero, run.Plan.World.Clients.AttemptTimeout * 4)
            : TimeSpan.Zero;
        _lastLateArrival = delay > TimeSpan.Zero ? WorldTime.Max(_lastLateArrival, run.Events.Now + delay) : _lastLateArrival;
        return delay;
    }
}
