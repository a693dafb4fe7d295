using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Starts, nudges and interrupts <see cref="Errand"/>s, and runs bulk jobs over them. It judges only by their own lists.</summary>
internal sealed class ErrandWorkload(SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
{
    private const string Invariant = "Errands";
    private const int MaxErrands = 24;
    private const int MaxJobs = 6;

    private readonly List<string> _begun = [];

    // For each job that was acknowledged: the errands that were acknowledged before it was asked for.
    private readonly List<(Stamp Stamp, string[] Errands)> _jobs = [];
    private string? _fault;
    private string? _missing;
    private int _errandCount;
    private int _jobCount;

    public override StateMachineRegistry Machines { get; } = Register();

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(Register());

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; } = new();

    public override (Symptom Symptom, string What)? Unfinished => _missing is null ? base.Unfinished : (Symptom.Unanswered, _missing);

    public override NodeOptions Configure(NodeOptions options) => base.Configure(options) with
    {
        Effects = base.Configure(options).Effects with { MaxAttempts = 1_000_000, MaxBackoff = TimeSpan.FromSeconds(1) },
    };

    public override Judgement Judge() =>
        new(_fault is null ? [] : [new Evidence(Symptom.WrongResult, Invariant, _fault, Run.Events.Now.SinceBeginning)]);

    protected override Task RoundAsync(EntityClient client) => Random.Below(20) switch
    {
        < 5 when _errandCount < MaxErrands => BeginAsync(client, $"e{_errandCount++}"),
        5 when _jobCount < MaxJobs && _begun.Count > 1 =>
            StartJobAsync(client, new Stamp($"j{_jobCount++}", Random.OneIn(2))),
        _ => client.Get<Errand>($"e{Random.Below(_errandCount + 1)}").AskAsync(Random.OneIn(2) ? new Nudge() : new Interrupt()),
    };

    protected override async Task CheckAsync(EntityClient client)
    {
        while (!await TryAsync(ReadAllAsync(client)).ConfigureAwait(false) || _missing is not null)
        {
            await DelayAsync(client, TimeSpan.FromMilliseconds(500)).ConfigureAwait(false);
        }
    }

    private static StateMachineRegistry Register() =>
        StateMachineRegistry.WithBuiltIns().AddEntity<Errand>("errand").AddEntity<Dispenser>("dispenser").AddEntity<Stamping>("stamping");

    private async Task BeginAsync(EntityClient client, string id)
    {
        await client.Get<Errand>(id).AskAsync(new BeginErrand(Random.Pick([1, 100, 60_000]))).ConfigureAwait(false);
        _begun.Add(id);
        Tally.Add("ProcessBegun");
    }

    private async Task StartJobAsync(EntityClient client, Stamp stamp)
    {
        string[] before = [.. _begun];
        await client.Get<Stamping>(stamp.Job).AskAsync(new StartJob<Stamp>(stamp, Random.Pick([4, 8, 1000]))).ConfigureAwait(false);
        _jobs.Add((stamp, before));
        Tally.Add("JobStarted");
    }

    private async Task ReadAllAsync(EntityClient client)
    {
        EntityPage<JobState> jobs = await client.States<JobState>().ListAsync().ConfigureAwait(false);
        EntityPage<ErrandState> errands = await client.States<ErrandState>().ListAsync().ConfigureAwait(false);
        _fault ??= FaultsIn(errands.Items).FirstOrDefault();
        _missing = _fault is null ? MissingIn(errands.Items, jobs.Items).FirstOrDefault() : null;
    }

    private IEnumerable<string> FaultsIn(IReadOnlyDictionary<string, ErrandState> errands)
    {
        HashSet<int> tickets = [0];
        foreach ((string id, ErrandState errand) in errands)
        {
            if (errand.Endings.Where((ending, i) => !ending.StartsWith($"{i + 1} ", StringComparison.Ordinal)).Any())
            {
                yield return $"the rounds of {id} have not ended once each: {string.Join(", ", errand.Endings)}";
            }

            if (!errand.Tickets.TrueForAll(tickets.Add))
            {
                yield return $"{id} has a ticket that was not drawn for it: {string.Join(", ", errand.Tickets)}";
            }

            if (errand.Stamps.Distinct(StringComparer.Ordinal).Count() < errand.Stamps.Count
                || (!errand.IsEven && _jobs.Exists(job => job.Stamp.OnlyEven && errand.Stamps.Contains(job.Stamp.Job))))
            {
                yield return $"a job has reached {id} twice, or against its query: {string.Join(", ", errand.Stamps)}";
            }
        }
    }

    private IEnumerable<string> MissingIn(IReadOnlyDictionary<string, ErrandState> errands, IReadOnlyDictionary<string, JobState> jobs) =>
    [
        .. from id in _begun.Union(errands.Keys, StringComparer.Ordinal)
           where errands.GetValueOrDefault(id) is not { HasEnded: true, Endings.Count: Errand.Rounds, Tickets.Count: Errand.Rounds }
           select $"{id} has not ended with all its tickets",
        .. from job in jobs
           where job.Value.Status != JobStatus.Done || job.Value.Sent != errands.Values.Count(errand => errand.Stamps.Contains(job.Key))
           select $"the job {job.Key} is not done",
        .. from job in _jobs
           from id in job.Errands
           where errands.GetValueOrDefault(id) is { } errand && (errand.IsEven || !job.Stamp.OnlyEven) && !errand.Stamps.Contains(job.Stamp.Job)
           select $"the job {job.Stamp.Job} has not reached {id}",
    ];
}
