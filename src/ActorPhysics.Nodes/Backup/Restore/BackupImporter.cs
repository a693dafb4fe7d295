using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>Gives the founding replicas of a restored cluster their state from <see cref="ClusterSettings.RestoreFrom"/>.</summary>
internal sealed class BackupImporter(NodeOptions options, NodePorts ports) : IDisposable
{
    private readonly ArchiveRestore? _archive = RestoreRequest.Of(options) is { } request
        ? new(request, ports.DataFolder ?? options.Store.Dir) { ReadErasures = ports.Entities is { } entities ? entities.ReadErasures : null }
        : null;
    private HostedGroup[] _expected = [];
    private HostedGroup? _rehearsing;
    private UnrecoverableReplicaException? _refusal;
    private BackupManifest? _manifest;
    private Dictionary<GroupId, BackupGroup>? _groups;
    private volatile bool _hasBegun;

    /// <summary>Whether this run has imported a replica and recorded that outside the node's storage.</summary>
    public bool HasImported { get; private set; }

    /// <summary>Whether this run has begun to import a replica, so that the node's storage is new and not lost. Thread-safe.</summary>
    public bool HasBegun => _hasBegun;

    private ConfigEpoch? Generation => RestoreFolder.GenerationOf(options.Cluster.Id);

    /// <summary>Whether the replica is a founder of a group that the backup may have.</summary>
    public bool AppliesTo(HostedGroup group) => options.Cluster.RestoreFrom is not null
        && group.Origin.Recovery is null
        && group.Origin.Founding.Find(group.Replica) is not null
        && (Generation is not { } generation || group.Id.CompareTo(RestoredConfig.LastGroupBefore(generation)) <= 0);

    /// <summary>Names the replicas that the node starts with. It then imports none of the configured groups unless it can import all.</summary>
    public void Expect(IEnumerable<HostedGroup> groups) => _expected = [.. groups.Where(group => group.Origin.Charter is null && AppliesTo(group))];

    /// <summary>Call before the replica is recovered. It blocks.</summary>
    /// <exception cref="UnrecoverableReplicaException">The folder is missing, damaged or read-only, or the settings do not fit it.</exception>
    public void ImportIfNew(HostedGroup group)
    {
        if (!AppliesTo(group))
        {
            return;
        }

        string path = options.Cluster.RestoreFrom!;
        using ReplicaStorage storage = group.Node.Ports.Replicas.Open(group.Stream);
        bool isImported = !storage.HasRun && ReplicaImport.IsDue(storage.Journal, group.Stream, out JournalEnd replay)
            && Import(group, path, storage, replay);
        try
        {
            // At every start, because a crash may come between the import and its marker.
            SourceAt(path).MarkImported(Generation.GetValueOrDefault(), group.Node.Id, group.Id);
            HasImported |= isImported;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            string remedy = _archive is null ? "there: point cluster.restore-from to a folder that it can write to" : "in its own archive";
            throw Refusal(group, path, $"{fault.Message} The node records its import {remedy}.");
        }
        catch (InvalidDataException fault)
        {
            throw Refusal(group, path, fault.Message);
        }
    }

    /// <summary>The state of a causal space in the backup; null if there is none to import. Merging it twice does no harm. It blocks.</summary>
    public byte[]? ReadCausal(CausalSpaceRecord space)
    {
        if (!space.IsRestored || options.Cluster.RestoreFrom is not { } path)
        {
            return null;
        }

        IRestoreSource folder = PresentFolder(path);
        _ = Checked(folder.ReadManifest());
        using Stream input = folder.OpenState(space.Group);
        byte[] state = new byte[input.Length];
        input.ReadExactly(state);

        // An archive has no state of a space that is younger than its base.
        return state.Length > 0 ? state : null;
    }

    /// <summary>The state of a Byzantine group in the backup; null if there is none. It blocks.</summary>
    public Stream? OpenByzantine(GroupId group) =>
        options.Cluster.RestoreFrom is { } path && PresentFolder(path) is var folder && Checked(folder.ReadManifest()).Groups.Any(each => each.Id == group) ? folder.OpenState(group) : null;

    public void Dispose() => _archive?.Dispose();

    private IRestoreSource SourceAt(string path) => (IRestoreSource?)_archive ?? ports.RestoreFolderAt(path);

    private IRestoreSource PresentFolder(string path) => SourceAt(path) is { IsPresent: true } present ? present
        : throw new InvalidDataException($"'{path}' is missing. If the restored cluster serves already, remove the setting cluster.restore-from.");

    private static UnrecoverableReplicaException Refusal(HostedGroup group, string path, string reason) =>
        new($"Group {group.Id.Value} cannot be restored from '{path}': {reason}") { IsCausedBySettings = true };

    private ReplicaImport ImportOf(HostedGroup group, BackupManifest manifest, IRestoreSource source)
    {
        GroupConfiguration founding = group.Origin.Founding;

        // With discovery each node lists only itself, and the founders are all that the nodes agree on.
        IEnumerable<NodeId> nodes = options.Cluster.Discovery is null
            ? options.Cluster.Nodes.Select(node => node.Id)
            : founding.Members.Select(member => member.Node);
        return new ReplicaImport(group.Settings, founding, Generation!.Value, [.. nodes.Order()])
        {
            SkippedSpaces = manifest.SkippedSpaces,
            MajoritySpaces = manifest.MajoritySpaces,
            IsHeld = source.IsHeld,
            TakenAt = manifest.TakenAt,
        };
    }

    /// <summary>Comes before the first import, so that a start which is refused leaves neither a plan nor a marker.</summary>
    private BackupManifest Begin(IRestoreSource source, NodeCore node)
    {
        if (_archive is null)
        {
            Rehearse(source);
            return Checked(source.ReadManifest());
        }

        _archive.Agree(options.Cluster.Id, () => Rehearse(source));
        NodeLog.Recovery(node.Logger, $"the cluster {options.Cluster.Id} starts with {_archive.Description}");
        return Checked(source.ReadManifest());
    }

    private void Rehearse(IRestoreSource source)
    {
        BackupManifest manifest = Checked(source.ReadManifest());
        foreach (HostedGroup group in _expected.IntersectBy(manifest.Groups.Select(each => each.Id), group => group.Id))
        {
            if (!source.WasImported(Generation!.Value, group.Node.Id, group.Id))
            {
                _rehearsing = group;
                using Stream state = source.OpenState(group.Id);
                ImportOf(group, manifest, source).Rehearse(state);
                _rehearsing = null;
            }
        }
    }

    /// <returns>Whether the replica has got a state.</returns>
    private bool Import(HostedGroup group, string path, ReplicaStorage storage, JournalEnd replay)
    {
        if (_refusal is not null)
        {
            throw _refusal;
        }

        try
        {
            IRestoreSource folder = SourceAt(path);
            _manifest ??= Begin(folder, group.Node);
            _groups ??= _manifest.Groups.ToDictionary(each => each.Id);
            if (folder.WasImported(Generation!.Value, group.Node.Id, group.Id))
            {
                string loss = $"it imported the backup before, and its journal is gone (to start the whole cluster over, {folder.HowToStartOver})";
                ReplicaImport.WriteLoss(loss, replay, storage.Journal);
            }
            else if (_groups.TryGetValue(group.Id, out BackupGroup? source))
            {
                _hasBegun = true;
                using Stream state = folder.OpenState(source.Id);
                ReplicaImport import = ImportOf(group, _manifest, folder);
                if (import.Write(state, source.Incarnation, replay, storage.Journal, storage.Snapshots) is { } warning)
                {
                    NodeLog.Recovery(group.Node.Logger, $"the backup of group {group.Id.Value} {warning}");
                }

                return true;
            }

            return false;
        }
        catch (Exception fault) when (fault is FileNotFoundException or DirectoryNotFoundException or UnauthorizedAccessException or InvalidDataException)
        {
            string remedy = fault is InvalidDataException ? "" : " If the restored cluster serves already, remove the setting cluster.restore-from.";
            UnrecoverableReplicaException refusal = Refusal(_rehearsing ?? group, path, fault.Message + remedy);

            // The start has failed with this group, so the next one must not begin the restore.
            _refusal = _manifest is null && _expected.Contains(group) ? refusal : null;
            throw refusal;
        }
    }

    private BackupManifest Checked(BackupManifest manifest)
    {
        var configured = options.Groups.Select(group => (group.Id, group.Machine, group.IsByzantine)).ToHashSet();
        BackupGroup? missing = manifest.Groups.FirstOrDefault(group => group.Name.Length > 0 && !configured.Contains((group.Id, MachineName.Parse(group.Machine).Name, group.IsByzantine)));
        string? needed = manifest.Cluster != options.Cluster.Id ? $"cluster.id = {manifest.Cluster}"
            : manifest.ConfigGroup != default && manifest.ConfigGroup != options.Config.Group ? $"config.group = {manifest.ConfigGroup.Value}"
            : missing is not null ? $"the group {{ id = {missing.Id.Value}, name = {missing.Name}, {MachineName.Parse(missing.Machine).ToSettings()}{RestoreFolder.FailureModelOf(missing)} }}"
            : null;
        return needed is null ? manifest : throw new InvalidDataException($"The settings must have {needed}, as restore.conf does.");
    }
}
