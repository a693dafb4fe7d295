using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>
/// Runs continuous backup with the shipped archiver. Archivers crash and overlap, and the store fails and loses answers. When the run is over,
/// it restores to a random time that the nodes have reported as restorable.
/// </summary>
internal sealed class ArchiveOperator(SpaceRun run, SeededRandom random) : IWorldPart
{
    private const string StoreFailure = "The store is down.";
    private const int ReplayedTimes = 4;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(400);

    private readonly SortedDictionary<string, byte[]> _objects = new(StringComparer.Ordinal);
    private readonly SortedSet<LogTime> _reported = [];
    private readonly HashSet<LogTime> _points = [];
    private readonly List<ClientProcess> _archivers = [];
    private readonly Tally _tally = new();
    private readonly long _maxHeldLogBytes = random.OneIn(3) ? 1024 : 1 << 30;
    private readonly ArchivePolicy _policy = new(
        Interval, BaseInterval: TimeSpan.FromSeconds(random.Pick([2, 5, 600])), Retention: TimeSpan.FromSeconds(random.Pick([3, 600])))
    {
        PartBytes = random.Pick([2048, 1 << 20]),
        MinDifferentialBytes = 0,
        CheckInterval = TimeSpan.FromSeconds(3),
    };

    private BackupLoad? _load;
    private WorldTime _downUntil;
    private string _trouble = "";
    private string? _unexpected;

    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts;

    public (Symptom Symptom, string What)? Unfinished =>
        !IsServedSince(default(WorldTime) + run.Plan.World.FaultPhase) ? (Symptom.Unanswered, $"no restore point follows the healing: {_trouble}")
        : _load?.Current is { } waiting ? (Symptom.Unanswered, $"{waiting} waits")
        : null;

    public NodeOptions Configure(NodeOptions options) => options with
    {
        Archive = new ArchiveSettings { Address = "archive", MaxHeldLogBytes = _maxHeldLogBytes, TrimmedLogShownFor = TimeSpan.FromSeconds(3) },
    };

    public void Start()
    {
        TimeSpan phase = run.Plan.World.FaultPhase;
        run.After(random.Between(TimeSpan.Zero, phase / 2), StartArchiver);
        for (int left = random.Below(4); left > 0; left--)
        {
            run.After(random.Between(phase / 2, phase), StartArchiver);
        }

        for (int left = random.Below(3); left > 0; left--)
        {
            run.After(random.Between(phase / 2, phase), () => _downUntil = run.Events.Now + random.Between(TimeSpan.Zero, phase / 4));
        }

        Observe();
    }

    public bool IsServedSince(WorldTime since) => _reported.Count > 0 && WorldTimeOf(_reported.Max) >= since;

    /// <summary>The lasting fault may leave a group without a leader that the archiver can reach.</summary>
    public bool IsServedInOutage(WorldTime since) => true;

    public Judgement Judge()
    {
        if (_unexpected is not null)
        {
            return Failure($"an archiver failed: {_unexpected}");
        }

        if (_reported.Count == 0 || run.Groups.Any(group => group.Observatory.HasEvidence))
        {
            return new Judgement([]);
        }

        var archive = new ArchiveObjects(new SimulatedArchiveStore(_objects, static () => Task.CompletedTask), CancellationToken.None);
        ArchiveTail tail = ArchiveTail.ReadAsync(archive).GetAwaiter().GetResult();
        _tally.Add("ArchiveGap", tail.Gaps.Length);
        _tally.Add("ArchivePruned", _objects.ContainsKey(ArchiveNames.Point(1)) ? 0 : 1);

        // What is older than the retention may be gone.
        LogTime[] kept = [.. _reported.Where(time => time == _reported.Max || WorldTimeOf(time) + _policy.Retention >= run.Events.Now)];
        try
        {
            TakenBackup[] backups = [.. Enumerable.Range(0, ReplayedTimes).Select(_ => Export(new ArchiveReader(archive), random.Pick(kept)))];
            Array.ForEach(backups, Replay);

            // Entities have their own judge of restores, which needs the order of their operations.
            return run.Entities is null ? RestoreTrial.Judge(run, backups[0], random, _tally) : new Judgement([]);
        }
        catch (InvalidDataException fault)
        {
            return Failure(fault.Message);
        }
    }

    /// <summary>Archivers have right clocks.</summary>
    private static WorldTime WorldTimeOf(LogTime time) =>
        default(WorldTime) + (DateTimeOffset.FromUnixTimeMilliseconds((long)time.UnixMilliseconds) - SimulatedClock.TrueTimeAt(default));

    private Judgement Failure(string detail) =>
        new([new Evidence(Symptom.RecoveredWrong, InvariantNames.StateMachineSafety, detail, run.Events.Now.SinceBeginning)]);

    /// <summary>The restored state must be that of the very millisecond that the archive names.</summary>
    private TakenBackup Export(ArchiveReader reader, LogTime time)
    {
        RestoreChoice choice = reader.Find(time);
        LogTime found = choice.Manifest.TakenAt;
        if (found > time || (found != time && _points.Contains(time)))
        {
            throw new InvalidDataException($"a restore to {WorldTimeOf(time)} gives the state of {WorldTimeOf(found)}");
        }

        using var spool = new GroupSpool(new MemoryStream());
        using var file = new MemoryStream();
        reader.Export(choice, spool, file);
        _tally.Add(choice.Point == 0 ? "RestoredToBase" : "RestoredToPoint");
        return new TakenBackup(WorldTimeOf(found), WorldTimeOf(found) + TimeSpan.FromMilliseconds(1), file.ToArray());
    }

    /// <summary>All nodes compute the same results here, so a replay must end with the digest that the group's leader had.</summary>
    private void Replay(TakenBackup backup)
    {
        using var file = new MemoryStream(backup.File);
        BackupReader.ReadAll(file, "backup", (group, reader) =>
        {
            using var section = new MemoryStream();
            reader.CopySection(section);
            if (!group.HasLog)
            {
                return;
            }

            if (!((IClusterRun)run).Machines.TryGet(BackupState.PeekMachine(section) ?? "", out StateMachineDefinition? machine)
                || BackupState.Restore(machine, section).Digest.Value != group.Digest)
            {
                throw new InvalidDataException($"{backup} has another state of group {group.Id} than its leader had");
            }
        });
    }

    /// <summary>The former archiver dies about then, sooner or later.</summary>
    private void StartArchiver()
    {
        if (_archivers is [.., ClientProcess former])
        {
            run.After(random.OneIn(2) ? TimeSpan.Zero : random.Between(TimeSpan.Zero, Interval * 4), () => former.IsDead = true);
            _tally.Add("ArchiverReplaced");
        }

        var network = new ClientNetwork(run.Cluster, random) { ConfigGroup = SpaceRun.ConfigGroup, IsReliable = true, DelayOf = DelayOf };
        var process = new ClientProcess("an archiver", network, run.Plan.World.Clients with { MisdirectedPercent = 0 }, random.Fork());
        _archivers.Add(process);
        var store = new SimulatedArchiveStore(_objects, () => TravelAsync(process));
        var archiver = new Archiver(process.Client, store, _policy, new() { Place = (ulong)_archivers.Count }, CancellationToken.None)
        {
            PointStored = point => _points.Add(point.Time),
        };
        process.Watch(archiver.RunAsync(static () => Task.FromResult(true)));
        if (run.Entities is null && _load is null)
        {
            _load = new BackupLoad(run, number: 0, process, random.Fork());
        }
    }

    /// <summary>Spreads the nodes' captures over time, sometimes beyond the end of a pause.</summary>
    private TimeSpan DelayOf(Wire.Requests.RequestKind kind, ReadOnlySpan<byte> operation) =>
        kind == Wire.Requests.RequestKind.Backup && BackupRequest.Decode(operation) is { Step: BackupStep.Capture } && random.OneIn(6)
            ? random.Between(TimeSpan.Zero, Interval)
            : TimeSpan.Zero;

    private async Task TravelAsync(ClientProcess process)
    {
        TimeSpan delay = random.Exponential(TimeSpan.FromMilliseconds(2));
        await process.DelayAsync(delay, process.Client.Options.Clock, CancellationToken.None).ConfigureAwait(false);
        if (run.Events.Now < _downUntil)
        {
            _tally.Add("ArchiveStoreFailed");
            throw new IOException(StoreFailure);
        }
    }

    /// <summary>Notes what the nodes would tell an operator.</summary>
    private void Observe()
    {
        foreach (ArchiveStatus status in run.Nodes.Select(node => node.Process?.Core.Archive?.Status).OfType<ArchiveStatus>())
        {
            if (status.Restorable != default)
            {
                _reported.Add(status.Restorable);
            }

            _trouble = status.Trouble;
            bool isOfFaults = _trouble.EndsWith(StoreFailure, StringComparison.Ordinal) || _trouble.StartsWith("A base", StringComparison.Ordinal);
            _unexpected ??= status.NeedsAttention && !isOfFaults ? _trouble : null;
        }

        run.After(Interval / 2, Observe);
    }
}
