using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Wire.Archive;
using ActorPhysics.Wire.Backup;
using RestorePlan = ActorPhysics.Wire.Protos.RestorePlan;

namespace ActorPhysics.Hosting.Archive;

/// <summary>
/// A node's restore straight from an archive, which it only reads. The nodes agree on the point and on the new cluster's id through a plan in
/// the new cluster's own archive, and record their imports there. Thread-safe; all members block.
/// </summary>
/// <param name="scratchFolder">Where the states lie until the node stops; null for the folder of temporary files.</param>
internal sealed class ArchiveRestore(RestoreRequest request, string? scratchFolder) : IRestoreSource, IDisposable
{
    private readonly IArchiveStore _source = ArchiveStores.Open(request.Source);
    private readonly IArchiveStore _target = ArchiveStores.Open(request.Target);
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private RestorePlan? _plan;
    private GroupSpool? _spool;

    public bool IsPresent => true;

    public bool IsHeld => Plan.Held;

    public string HowToStartOver => "set another empty Archive";

    /// <summary>What is restored, for the node's log.</summary>
    public string Description =>
        $"the state of {ArchiveTime.Text(ReadManifest().TakenAt)} from the archive '{_source.Location}'. {string.Join(' ', Plan.Warnings)}".TrimEnd();

    private ArchiveObjects Target => new(_target, _closing.Token);

    private ArchiveReader Reader => new(new ArchiveObjects(_source, _closing.Token) { ReadRetries = ArchiveObjects.PatientRetries });

    private RestorePlan Plan
    {
        get
        {
            lock (_gate)
            {
                return _plan ??= Guarded(AgreeOnPlan);
            }
        }
    }

    /// <summary>The id of the restored cluster. The first node that asks checks the archive, and chooses for all.</summary>
    /// <exception cref="InvalidDataException">A store fails, or the archive cannot restore that time.</exception>
    public static string ClusterIdOf(RestoreRequest request)
    {
        using var restore = new ArchiveRestore(request, scratchFolder: null);
        return restore.Plan.Manifest.Cluster;
    }

    public BackupManifest ReadManifest() => BackupManifest.FromMessage(Plan.Manifest);

    public Stream OpenState(GroupId group)
    {
        lock (_gate)
        {
            return (_spool ??= Guarded(Fetch)).OpenRead(group);
        }
    }

    public bool WasImported(ConfigEpoch generation, NodeId node, GroupId group) =>
        Guarded(() => Target.FindAsync(MarkerOf(node, group)).GetAwaiter().GetResult()) is not null;

    public void MarkImported(ConfigEpoch generation, NodeId node, GroupId group)
    {
        if (Plan.Manifest.Groups.Any(each => each.Id == group.Value))
        {
            Target.TryCreateAsync(MarkerOf(node, group), []).GetAwaiter().GetResult();
        }
    }

    public void Dispose()
    {
        if (_closing.IsCancellationRequested)
        {
            return;
        }

        // A download that is under way ends with this, and frees the lock.
        _closing.Cancel();
        lock (_gate)
        {
            _spool?.Dispose();
            _source.Dispose();
            _target.Dispose();
        }

        _closing.Dispose();
    }

    private static string MarkerOf(NodeId node, GroupId group) => $"restore/imported/{group.Value}-n{node.Value}";

    /// <summary>The importer takes an <see cref="IOException"/> for a fault of the node's own disk.</summary>
    private static T Guarded<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (IOException fault)
        {
            throw new InvalidDataException(fault.Message, fault);
        }
    }

    private RestorePlan AgreeOnPlan()
    {
        RestorePlan plan = Target.FindAsync(ArchiveNames.RestorePlan).GetAwaiter().GetResult() is { } stored
            ? RestorePlan.Parser.ParseFrom(stored)
            : Target.CreateOrReadAsync(ArchiveNames.RestorePlan, Choose(), RestorePlan.Parser).GetAwaiter().GetResult();
        bool isAsked = plan.Source == _source.Location
            && ArchiveTime.Parse(plan.Time) == ArchiveTime.Parse(request.Time) && plan.Held == request.IsHeld;
        return isAsked ? plan : throw new InvalidDataException(
            $"The archive '{_target.Location}' belongs to a restore of '{plan.Source}' to {plan.Time}, {(plan.Held ? "held" : "not held")}. "
            + $"Give all nodes the same settings. To start over, {HowToStartOver}, and use empty storage.");
    }

    private RestorePlan Choose()
    {
        // The plan is looked for again, because the nodes that were quicker may serve by now.
        if (Target.FindAsync(ArchiveNames.Owner).GetAwaiter().GetResult() is not null
            && Target.FindAsync(ArchiveNames.RestorePlan).GetAwaiter().GetResult() is null)
        {
            throw new InvalidDataException($"The archive '{_target.Location}' is in use. A restored cluster needs an empty one.");
        }

        RestoreChoice choice = Reader.Find(ArchiveTime.Parse(request.Time));
        return new RestorePlan
        {
            Source = _source.Location,
            Time = request.Time,
            Base = choice.Base.ToString(),
            Point = choice.Point,
            Manifest = RestoreFolder.UnderNewId(choice.Manifest, DateTimeOffset.UtcNow).ToMessage(),
            Held = request.IsHeld,
            Warnings = { choice.Warnings },
        };
    }

    private GroupSpool Fetch()
    {
        var spool = GroupSpool.In(scratchFolder);
        try
        {
            Reader.Fetch(new RestoreChoice(BaseName.Parse(Plan.Base)!.Value, Plan.Point, ReadManifest()), spool);
            return spool;
        }
        catch
        {
            spool.Dispose();
            throw;
        }
    }
}
