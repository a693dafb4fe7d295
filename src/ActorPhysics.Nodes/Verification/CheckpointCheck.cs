using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Nodes.Verification;

/// <summary>Checks the files behind a snapshot of a group with <c>storage = disk</c>. It needs no RocksDB.</summary>
internal static class CheckpointCheck
{
    /// <summary>Adds the checkpoint's digest or its damage. Any other snapshot stays as it is, and so does one whose store is not in the copy.</summary>
    /// <param name="content">All of the snapshot, if it is a manifest.</param>
    /// <param name="storeFolder">The host's default for <c>store.dir</c>.</param>
    public static VerifiedState WithCheckpoint(this VerifiedState state, SnapshotName name, ReadOnlySpan<byte> content, string storeFolder)
    {
        if (state.Damage is not null || !CheckpointManifest.HasMagic(content) || !Directory.Exists(storeFolder))
        {
            return state;
        }

        var manifest = CheckpointManifest.Decode(content.ToArray());
        if (Directory.GetDirectories(storeFolder).Select(node => Checkpoint.In(node, name, manifest)).FirstOrDefault(each => Directory.Exists(each.Folder)) is not { } checkpoint)
        {
            return state with { Damage = $"its checkpoint is missing from '{storeFolder}'" };
        }

        if (checkpoint.FindDamage(LocalStoreFiles.Instance, readsInFull: _ => true) is { } damage)
        {
            return state with { Damage = damage };
        }

        using var file = new BinaryReader(File.OpenRead(checkpoint.PathOf(Checkpoint.StateFile)));
        byte[] head = file.ReadBytes(ReplicatedStateFormat.PeekBytes);
        return state with { Digest = ReplicatedStateFormat.Peek(head)?.Digest, Machine = ReplicatedStateFormat.PeekMachine(head) };
    }
}
