using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Founding;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Keeps the <see cref="NodeManifest"/> in the journal, twice. Every other persistence id contains the cluster's id, and nodes may share a database,
/// so the second copy is stored under the system's address: that is how an edited <c>cluster.id</c> or <c>node.id</c> shows.
/// </summary>
internal sealed class ManifestStore(ExtendedActorSystem system, PhysicsSettings settings)
{
    private const int MaxAttempts = 5;

    private readonly string _byNode = $"actorphysics/{settings.Cluster}/{settings.Node}/manifest";
    private readonly string _byAddress = $"actorphysics/{system.Provider.DefaultAddress.Host}:{system.Provider.DefaultAddress.Port}/manifest";

    private readonly NodeManifest _wanted = new(
        settings.Cluster,
        settings.Node,
        settings.ConfigGroup,
        [.. settings.Options.Groups.Select(group => new ManifestGroup(group.Id, group.Name, group.Members.Contains(settings.Node), group.IsByzantine))],
        (uint)GroupFounding.NumberOf($"{settings.SnapshotStore} {system.Settings.Config.GetConfig(settings.SnapshotStore)?.Root}"));

    private NodeManifest? _ofNode;
    private NodeManifest? _ofAddress;

    /// <inheritdoc cref="NodeManifest.SnapshotStore"/>
    public uint SnapshotStore => _wanted.SnapshotStore;

    /// <summary>Whether the snapshot store's settings differ from those of the last start. Known after <see cref="CheckAsync"/>.</summary>
    public bool HasSnapshotStoreChanged => _ofNode is not null && _ofNode.SnapshotStore != _wanted.SnapshotStore;

    /// <summary>Whether no start has finished on this database before. Known after <see cref="CheckAsync"/>.</summary>
    public bool IsFirstStart => _ofNode is null;

    /// <exception cref="PhysicsConfigurationException">The settings would hide data that is in the database.</exception>
    /// <exception cref="JournalUnfitException">The journal has lost the registry.</exception>
    public async Task CheckAsync()
    {
        _ofNode = await ExchangeAsync(_byNode, update: null).ConfigureAwait(false);
        _ofAddress = await ExchangeAsync(_byAddress, update: null).ConfigureAwait(false);
        string? conflict = _ofNode is null ? IdentityConflict() : _wanted.ConflictWith(_ofNode);
        if (conflict is not null)
        {
            throw new PhysicsConfigurationException(conflict);
        }

        // The manifest is stored after the registry's first event.
        string registry = RegistryActor.IdOf(settings.Cluster, settings.Node);
        if (_ofNode is not null && await IsEmptyAsync(registry).ConfigureAwait(false))
        {
            throw new JournalUnfitException($"The list of this node's replicas, '{registry}', is gone from the journal: which of them are retired or replaced is not known. "
                + $"Put its events back, or start this node on an empty database while the others run. To start with what is left, delete the events of '{_byNode}' too.");
        }
    }

    /// <summary>Call once the replicas have accepted the settings.</summary>
    public async Task SaveAsync()
    {
        if (_wanted.UpdateOf(_ofNode) is { } update)
        {
            await ExchangeAsync(_byNode, update).ConfigureAwait(false);
        }

        if ((_ofAddress?.Cluster, _ofAddress?.Node) != (_wanted.Cluster, _wanted.Node))
        {
            await ExchangeAsync(_byAddress, _wanted.UpdateOf(stored: null)).ConfigureAwait(false);
        }
    }

    // A new node may take over an address, as long as it founds nothing.
    private string? IdentityConflict() =>
        _ofAddress is { } former && (former.Cluster != _wanted.Cluster || (former.Node != _wanted.Node && _wanted.Groups.Any(group => group.IsFounder)))
            ? $"The journal holds the data of node {former.Node.Value} of cluster '{former.Cluster}' for this address. {RemedyFor(former)}"
            : null;

    private string RemedyFor(NodeManifest former) => former.Cluster != _wanted.Cluster && settings.Options.Cluster.RestoreFrom is not null
        ? "A restore needs empty storage and overwrites nothing. Give this node a new database, or remove RestoreFrom (cluster.restore-from and its cluster.id) to go on with the old data."
        : $"As node {_wanted.Node.Value} of cluster '{_wanted.Cluster}' it would start empty. Put node.id and cluster.id back, or give a new node a database of its own.";

    private async Task<bool> IsEmptyAsync(string id, int attempt = 1)
    {
        IActorRef journal = global::Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(settings.Journal);
        return await journal.Ask<object>(asker => new ReplayMessages(1, 0, 0, id, asker), OfflineStream.Timeout, CancellationToken.None).ConfigureAwait(false) switch
        {
            RecoverySuccess success => success.HighestSequenceNr == 0,
            _ when attempt < MaxAttempts => await IsEmptyAsync(id, attempt + 1).ConfigureAwait(false),
            var failure => throw new JournalUnfitException($"The journal '{settings.Journal}' cannot read '{id}': {failure}"),
        };
    }

    private async Task<NodeManifest?> ExchangeAsync(string id, byte[]? update, int attempt = 1)
    {
        var outcome = new TaskCompletionSource<StoredManifest?>(TaskCreationOptions.RunContinuationsAsynchronously);
        StoredManifest? stored = update is null ? null : new StoredManifest(update);
        (string journal, string snapshots) = (settings.Journal, settings.SnapshotStore);
        system.ActorOf(Props.Create(() => new ManifestStream(id, journal, snapshots, stored, outcome)).WithDeploy(Deploy.Local));
        try
        {
            return await outcome.Task.ConfigureAwait(false) is { } newest
                ? NodeManifest.TryDecode(newest.Bytes.ToArray()) ?? throw new PhysicsConfigurationException($"'{id}' was written by a later version")
                : null;
        }
        catch (JournalUnfitException) when (attempt < MaxAttempts)
        {
            // Another system of the same node may have written first, or may be creating the tables.
            return await ExchangeAsync(id, update, attempt + 1).ConfigureAwait(false);
        }
    }
}
