using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>
/// Takes backups through the shipped client. Those under faults may fail, and their clients may die; after the healing one must succeed. When the run is
/// over, it restores one of them and judges the result.
/// </summary>
internal sealed class BackupOperator(SpaceRun run, ConfigDriver driver, SeededRandom random) : IWorldPart
{
    // Longer than a node's first pause, so that captures go stale.
    private const int MaxDelayMs = 2000;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private readonly Tally _tally = new();
    private readonly List<TakenBackup> _taken = [];
    private readonly List<BackupLoad> _loads = [];
    private TakenBackup? _afterHealing;
    private string _trouble = "the first attempt has not ended";

    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts;

    public (Symptom Symptom, string What)? Unfinished => _afterHealing is null ? (Symptom.Unanswered, $"no backup has succeeded: {_trouble}")
        : _loads.Find(load => load.Current is not null) is { } waiting ? (Symptom.Unanswered, $"{waiting.Current} waits")
        : null;

    public void Start()
    {
        TimeSpan phase = run.Plan.World.FaultPhase;
        for (int left = run.Plan.Backups; left > 0; left--)
        {
            TimeSpan at = random.Between(phase / 2, phase);
            run.After(at, () => TakeOnce(isDelayed: !random.OneIn(4)));
            if (random.OneIn(2))
            {
                // A handoff that is under way at the cut.
                driver.Plan([new ControlChange(at - random.Between(TimeSpan.Zero, phase / 8), random.OneIn(3) ? ControlWish.Merge : ControlWish.Split, random.Below(1 << 20))], run.Events.Now);
            }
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

        TakenBackup chosen = random.OneIn(2) ? _taken[random.Below(_taken.Count)] : _taken.MaxBy(WritesDuring)!;
        return RestoreTrial.Judge(run, chosen, random, _tally);
    }

    private int WritesDuring(TakenBackup backup) =>
        run.History.Operations.Count(operation => operation is { Drawn.IsQuery: false, Outcome: RecordedOutcome.Ok }
            && operation.Invoked > backup.Began && operation.Completed < backup.Ended);

    private void Count(string what, bool hasHappened = true) => _tally.Add(what, hasHappened ? 1 : 0);

    private ClientProcess NewProcess(bool isDelayed) => new(
        "the backup operator",
        new ClientNetwork(run.Cluster, random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = true, DelayOf = isDelayed ? DelayOf : null },
        run.Plan.World.Clients with { MisdirectedPercent = 0 },
        random.Fork());

    /// <summary>Spreads the nodes' captures, confirmations and reads over time.</summary>
    private TimeSpan DelayOf(RequestKind kind, ReadOnlySpan<byte> operation) => (kind == RequestKind.Backup ? BackupRequest.Decode(operation) : null) switch
    {
        { Step: BackupStep.Capture, PauseMs: < MaxDelayMs } when random.OneIn(3) => TimeSpan.FromMilliseconds(random.Between(MaxDelayMs / 2, MaxDelayMs)),
        { Step: BackupStep.Confirm } when random.OneIn(16) => TimeSpan.FromMilliseconds(random.Below(MaxDelayMs)),
        { Step: BackupStep.Read, OffsetBytes: 0 } when random.OneIn(3) => TimeSpan.FromMilliseconds(random.Below(MaxDelayMs / 8)),
        _ => TimeSpan.Zero,
    };

    private void TakeOnce(bool isDelayed)
    {
        ClientProcess process = NewProcess(isDelayed);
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
        ClientProcess process = NewProcess(isDelayed: false);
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
                run.After(random.Between(TimeSpan.Zero, run.Plan.World.Options.ElectionTimeoutMaximum * 2), () => TakeOnce(isDelayed: false));
            }
        }
    }

    /// <summary>Null if the backup failed. The process ends with it.</summary>
    private async Task<TakenBackup?> TakeAsync(ClientProcess process)
    {
        WorldTime began = run.Events.Now;
        using var file = new MemoryStream();
        run.Trace?.Note("-- a backup begins");
        if (!random.OneIn(4))
        {
            _loads.Add(new BackupLoad(run, _loads.Count, process, random.Fork()));
        }

        try
        {
            await new BackupClient(process.Client) { RequiresComplete = false }.WriteAsync(file).ConfigureAwait(false);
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
