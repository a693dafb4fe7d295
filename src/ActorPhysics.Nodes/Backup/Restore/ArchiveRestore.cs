using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using RestorePlan = ActorPhysics.Wire.Protos.RestorePlan;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>
/// A node's restore straight from an archive, which it only reads. The nodes reach their <see cref="RestoreAgreement"/> in
/// the new cluster's own archive, and record their imports there. Thread-safe; all members block.
/// </summary>
/// <param name="scratchFolder">Where the entries since the base lie until the node stops; null for the folder of temporary files.</param>
internal sealed class ArchiveRestore(RestoreRequest request, string? scratchFolder) : IRestoreSource, IDisposable
{
    private readonly BackupKeys _keys = BackupKeys.Load(request.KeyFile);
    private readonly IArchiveStore _source = ArchiveStores.Open(request.Source);
    private readonly IArchiveStore _target = ArchiveStores.Open(request.Target);
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private RestorePlan? _plan;
    private GroupSpool? _spool;

    /// <summary>Null in a host without entities.</summary>
    public ErasureReader? ReadErasures { get; init; }

    public bool IsPresent => true;

    public bool IsHeld => Plan.Held;

    public string HowToStartOver => RestoreAgreement.HowToStartOver;

    /// <summary>What is restored, for the node's log.</summary>
    public string Description =>
        $"the state of {ArchiveTime.Text(ReadManifest().TakenAt)} from the archive '{_source.Location}'. {string.Join(' ', Plan.Warnings)}".TrimEnd();

    private ArchiveObjects Target => new(_target, _closing.Token) { Keys = _keys };

    private ArchiveObjects Source => new(_source, _closing.Token) { Keys = _keys, ReadRetries = ArchiveObjects.PatientRetries };

    private RestoreAgreement Agreement => new(request, Source, Target, TimeProvider.System);

    private RestorePlan Plan
    {
        get
        {
            lock (_gate)
            {
                return _plan ??= Guarded(Agreement.FindPlan)
                    ?? throw new InvalidDataException($"The archive '{_target.Location}' does not have the plan of this restore.");
            }
        }
    }

    /// <summary>The id of the restored cluster. The first node that asks checks the archive, and proposes one.</summary>
    /// <param name="knownId">The id in the settings, which stays if it was proposed.</param>
    /// <exception cref="InvalidDataException">A store fails, or the archive cannot restore that time.</exception>
    public static string ClusterIdOf(RestoreRequest request, string? knownId = null)
    {
        using var restore = new ArchiveRestore(request, scratchFolder: null);
        return Guarded(() => restore.Agreement.FindPlan() ?? restore.Agreement.Propose(knownId)).Manifest.Cluster;
    }

    /// <summary>The importer takes an <see cref="IOException"/> for a fault of the node's own disk.</summary>
    public static T Guarded<T>(Func<T> work)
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

    /// <summary>Fixes the point for all nodes, unless another has done so. Call it before the first import.</summary>
    /// <param name="rehearse">Reads from this source, and throws if the node could not start from it. Then nothing is fixed.</param>
    public void Agree(string clusterId, Action rehearse)
    {
        lock (_gate)
        {
            _plan = Guarded(Agreement.FindPlan);
            if (_plan is null)
            {
                Decide(Guarded(() => Agreement.TakeUp(Agreement.Propose(clusterId))), rehearse);
            }
            else if (_plan.Manifest.Cluster == clusterId)
            {
                rehearse();
            }

            if (Plan.Manifest.Cluster != clusterId)
            {
                throw new InvalidDataException($"Another node has begun this restore as the cluster {Plan.Manifest.Cluster}. Start this node again.");
            }

            if (Plan.RestoresErased != request.RestoresErased)
            {
                throw new InvalidDataException($"This restore began with another value of RestoreErased. To start over, {HowToStartOver}.");
            }
        }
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

    private static RestoreChoice ChoiceOf(RestorePlan plan) =>
        new(BaseName.Parse(plan.Base)!.Value, plan.Point, BackupManifest.FromMessage(plan.Manifest))
        {
            LaterErasures = plan.LaterErasures,
            IsEncrypted = plan.IsEncrypted,
        };

    private void AddLaterErasures(RestorePlan plan)
    {
        if (ReadErasures is { } read && !plan.RestoresErased)
        {
            RestoreChoice choice = Guarded(() => new ArchivedErasureSearch(Source, read, () => GroupSpool.In(scratchFolder)).AddTo(ChoiceOf(plan)));
            plan.LaterErasures = choice.LaterErasures;
            plan.Warnings.Add(choice.Warnings.RemoveRange(plan.Warnings, StringComparer.Ordinal));
        }
    }

    private void Decide(RestorePlan own, Action rehearse)
    {
        RestorePlan? decided = null;
        _plan = own;
        own.RestoresErased = request.RestoresErased;
        try
        {
            AddLaterErasures(own);
            rehearse();
            decided = Guarded(() => Agreement.Decide(own));
        }
        catch (InvalidDataException)
        {
            Agreement.Drop(own);
            throw;
        }
        finally
        {
            _plan = decided;
            if (decided?.Base != own.Base || decided.Point != own.Point || decided.LaterErasures != own.LaterErasures)
            {
                _spool?.Dispose();
                _spool = null;
            }
        }
    }

    private GroupSpool Fetch()
    {
        var spool = GroupSpool.In(scratchFolder);
        try
        {
            new ArchiveReader(Source).Fetch(ChoiceOf(Plan), spool).Run();
            return spool;
        }
        catch
        {
            spool.Dispose();
            throw;
        }
    }
}
