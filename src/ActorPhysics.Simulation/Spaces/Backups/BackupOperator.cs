using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>
/// Takes backups through the shipped client. Those under faults may fail, and their clients may die; after the healing one must succeed. When the run is
/// over, it restores one of them and judges the result.
/// </summary>
internal sealed class BackupOperator(SpaceRun run, SeededRandom random) : IWorldPart
{
    // Longer than a node's first pause, so that captures go stale.
    private static readonly TimeSpan MaxStepDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly List<TakenBackup> _taken = [];
    private TakenBackup? _afterHealing;
    private string _trouble = "the first attempt has not ended";

    public IEnumerable<KeyValuePair<string, int>> Counts => _counts;

    public (Symptom Symptom, string What)? Unfinished => _afterHealing is null ? (Symptom.Unanswered, $"no backup has succeeded: {_trouble}") : null;

    public void Start()
    {
        TimeSpan phase = run.Plan.World.FaultPhase;
        for (int left = run.Plan.Backups; left > 0; left--)
        {
            run.After(random.Between(phase / 3, phase), TakeOnce);
        }

        run.After(phase + RetryPause, Insist);
    }

    /// <summary>The other clients go on until then, so that the backup is taken under load.</summary>
    public bool IsServedSince(WorldTime since) => _afterHealing is not null;

    public Judgement Judge()
    {
        if (_afterHealing is null || run.Groups.Any(group => group.Observatory.HasEvidence))
        {
            return new Judgement([]);
        }

        List<TakenBackup> troubled = _taken.FindAll(backup => backup != _afterHealing);
        TakenBackup chosen = troubled.Count == 0 || random.OneIn(8) ? _afterHealing : troubled[random.Below(troubled.Count)];
        using var cluster = new RestoredCluster(run, chosen, random.Fork());
        run.Trace?.Note($"== {chosen} is restored onto {cluster.Nodes} nodes");
        AppendAttempt[] appends = [.. run.Parts.OfType<StreamWorkload>().SelectMany(streams => streams.Attempts)];
        var reader = new RestoreReader(run, appends.Select(append => append.Stream).Distinct(StringComparer.Ordinal));
        string? stall = cluster.Serve(reader.ReadAndWriteAsync);
        Count("Restored");
        Count("RestoredOntoOtherNodeCount", cluster.Nodes != run.Plan.Nodes);
        Count("CrashAtFirstStart", cluster.HasCrashed);

        List<Evidence> evidence = [.. cluster.Evidence.Select(found => found with { Detail = $"after the restore of {chosen}: {found.Detail}" })];
        IEnumerable<(string Invariant, string Detail)> faults = !reader.HasScanned ? reader.Faults
            : reader.Faults.Concat(new CutJudge(chosen, reader.Values).Judge(run.History.Operations, run.Transactions?.Records ?? [], appends));
        evidence.AddRange(faults.Select(fault => new Evidence(Symptom.RecoveredWrong, fault.Invariant, $"in {chosen}, {fault.Detail}", cluster.Now.SinceBeginning)));
        if (stall is not null)
        {
            evidence.Add(new Evidence(Symptom.Unanswered, InvariantNames.Liveness, $"after the restore of {chosen}, {stall}. {reader.Trouble}".TrimEnd(), cluster.Now.SinceBeginning));
        }

        return new Judgement(evidence);
    }

    private void Count(string what, bool hasHappened = true) => _counts[what] = _counts.GetValueOrDefault(what) + (hasHappened ? 1 : 0);

    private ClientProcess NewProcess() => new(
        "the backup operator",
        new ClientNetwork(run.Cluster, random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = true, DelayOf = DelayOf },
        run.Plan.World.Clients with { MisdirectedPercent = 0 },
        random.Fork());

    /// <summary>Spreads the steps of a cut over time. Reads of a state name their group, and are not delayed.</summary>
    private TimeSpan DelayOf(RequestKind kind, GroupId group) =>
        kind == RequestKind.Backup && group == default && !run.Cluster.Network.IsHealed && random.OneIn(8) ? random.Between(TimeSpan.Zero, MaxStepDelay) : TimeSpan.Zero;

    private void TakeOnce()
    {
        ClientProcess process = NewProcess();
        process.Watch(TakeAsync(process));
        if (random.OneIn(6))
        {
            run.After(random.Exponential(run.Plan.World.Options.HeartbeatInterval), () =>
            {
                Count("BackupClientDied", !process.IsDead);
                process.IsDead = true;
            });
        }
    }

    private void Insist()
    {
        ClientProcess process = NewProcess();
        process.Watch(TryAsync());

        async Task TryAsync()
        {
            _afterHealing = await TakeAsync(process).ConfigureAwait(false);
            if (_afterHealing is null)
            {
                run.After(RetryPause, Insist);
            }
            else if (random.OneIn(2))
            {
                // The lasting fault begins about then.
                run.After(random.Between(TimeSpan.Zero, run.Plan.World.Options.ElectionTimeoutMaximum * 2), TakeOnce);
            }
        }
    }

    /// <summary>Null if the backup failed. The process ends with it.</summary>
    private async Task<TakenBackup?> TakeAsync(ClientProcess process)
    {
        WorldTime began = run.Events.Now;
        using var file = new MemoryStream();
        run.Trace?.Note("-- a backup begins");
        try
        {
            await new BackupClient(process.Client).WriteAsync(file).ConfigureAwait(false);
            _taken.Add(new TakenBackup(began, run.Events.Now, file.ToArray()));
            run.Trace?.Note($"-- the operator has {_taken[^1]}");
            Count("BackupTaken");
            return _taken[^1];
        }
        catch (RequestTimedOutException failure)
        {
            _trouble = failure.Message;
            run.Trace?.Note($"-- the backup of {began} fails: {_trouble}");
            Count("BackupFailed");
            return null;
        }
        finally
        {
            process.IsDead = true;
        }
    }
}
