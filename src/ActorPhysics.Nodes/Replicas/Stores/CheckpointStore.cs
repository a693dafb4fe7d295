using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>
/// Snapshots that are checkpoints. The host's store holds each manifest, and thereby decides which snapshots exist. A snapshot's content is its manifest
/// followed by its files; its checksum is the manifest's, which has the hashes of the files.
/// </summary>
internal sealed class CheckpointStore(NodeStore node, ISnapshotStore manifests) : ISnapshotStore
{
    private const string RepairFile = "repair";
    private const string IncomingFolder = "incoming";

    public StoreFiles Files => node.Files;

    public ISnapshotWriter Create(SnapshotName name, ReadOnlyMemory<byte> header) => new CheckpointWriter(this, name, manifests.Create(name, header));

    /// <summary>Begins with the manifest again. The writer then skips the files that have arrived.</summary>
    public ISnapshotWriter Resume(SnapshotName name, ReadOnlyMemory<byte> header) => Create(name, header);

    /// <summary>Unless the group is suspect, the large files are verified only as they are read.</summary>
    public SnapshotOpening Open(SnapshotName name)
    {
        SnapshotOpening opening = manifests.Open(name);
        if (opening.Reader is not { LengthBytes: > 0 })
        {
            // A witness's snapshot has no content.
            return opening;
        }

        using ISnapshotReader stored = opening.Reader;
        using var input = new SnapshotInput(stored);
        byte[] bytes = new byte[stored.LengthBytes];
        input.ReadExactly(bytes);
        var checkpoint = Checkpoint.In(node.Folder, name, CheckpointManifest.Decode(bytes));
        bool isSuspect = node.IsSuspect(name.Group);
        if (checkpoint.FindDamage(Files, readsInFull: file => isSuspect || !node.Engine.IsImmutable(file)) is { } damage)
        {
            node.MarkSuspect(name.Group);
            return new SnapshotOpening(null, [new SnapshotNotice(name, damage)]);
        }

        return new SnapshotOpening(new CheckpointReader(node, stored, bytes, checkpoint), []);
    }

    /// <exception cref="UnrecoverableReplicaException">The replica's whole folder is missing.</exception>
    public SnapshotOpening OpenToRestore(SnapshotName name)
    {
        SnapshotOpening opening = Open(name);
        string folder = node.FolderOf(name.Group, name.Replica), consent = Path.Combine(node.Folder, RepairFile);
        if (opening.Reader is not null || Files.HasFolder(folder) || Files.LengthOf(consent) is not null)
        {
            return opening;
        }

        // A repair discards the log. With a wrong store.dir on every node, no copy of it would be left.
        using ISnapshotReader? manifest = manifests.Open(name).Reader;
        return manifest is null ? opening : throw new UnrecoverableReplicaException(
            $"Group {name.Group.Value} has storage = disk, and its folder '{folder}' is missing. Check store.dir. "
            + $"If the folder is lost, create the file '{consent}' to repair the replica from its peers.")
        { IsCausedBySettings = true };
    }

    public IReadOnlyList<SnapshotName> List(GroupId group, ReplicaId replica) => manifests.List(group, replica);

    public IReadOnlyList<SnapshotName> ListUnfinished(GroupId group, ReplicaId replica) => manifests.ListUnfinished(group, replica);

    public void Delete(SnapshotName name)
    {
        manifests.Delete(name);
        DeleteUnlisted(name.Group, name.Replica);
    }

    public IReadOnlyList<SnapshotName> KeepNewest(GroupId group, ReplicaId replica, int count)
    {
        IReadOnlyList<SnapshotName> deleted = manifests.KeepNewest(group, replica, count);
        DeleteUnlisted(group, replica);
        return deleted;
    }

    /// <summary>Where the files of a snapshot from the leader are collected.</summary>
    public string CreateIncomingFolder(SnapshotName name)
    {
        node.Claim();
        string folder = Path.Combine(node.FolderOf(name.Group, name.Replica), IncomingFolder);
        Files.CreateFolder(folder);
        return folder;
    }

    /// <summary>Moves fsynced files to the snapshot's folder, durably.</summary>
    public void Publish(SnapshotName name, Checkpoint checkpoint)
    {
        string target = Checkpoint.In(node.Folder, name, checkpoint.Manifest).Folder, parent = Path.GetDirectoryName(target)!;
        bool mayBeNew = List(name.Group, name.Replica).Count == 0 || !Files.HasFolder(parent) || Path.GetDirectoryName(checkpoint.Folder) == parent;
        Files.CreateFolder(parent);
        Files.DeleteFolder(target);
        Files.MoveFolder(checkpoint.Folder, target);
        Files.SyncFolder(target);
        if (mayBeNew)
        {
            Files.SyncParents(target);
        }
        else
        {
            Files.SyncFolder(parent);
        }
    }

    private void DeleteUnlisted(GroupId group, ReplicaId replica)
    {
        string folder = node.FolderOf(group, replica);
        string[] kept = [.. List(group, replica).Select(Checkpoint.PrefixOf), .. ListUnfinished(group, replica).Select(_ => IncomingFolder)];
        foreach (string checkpoint in Files.HasFolder(folder) ? Files.FoldersIn(folder) : [])
        {
            if (!kept.Any(prefix => Path.GetFileName(checkpoint).StartsWith(prefix, StringComparison.Ordinal)))
            {
                Files.DeleteFolder(checkpoint);
            }
        }
    }
}
