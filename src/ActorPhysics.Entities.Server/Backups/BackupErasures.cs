using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Reads and completes the erasures in a backup, without the application's code.</summary>
internal static class BackupErasures
{
    /// <inheritdoc cref="LaterErasures.Read"/>
    public static ByteString Read(BackupSections backup, ulong after) => LaterErasures.Read(backup, after);

    /// <summary>What a cluster that starts from this backup will ask its operator to settle.</summary>
    public static (string Key, string Reason)[] ReadUnfinished(BackupSections backup)
    {
        List<(string Key, string Reason)> found = [];
        new BackupShards(static _ => { }, Collect, Collect).Read(backup);
        return [.. found.Distinct().OrderBy(each => each.Reason, StringComparer.Ordinal)];

        void Collect(EntityMachine shard, OutboxState outbox) => found.AddRange(shard.ReadUnfinishedErasures());
    }

    /// <summary>Writes the state to which a shard's section leads, after all steps of its erasures.</summary>
    /// <returns>The clock of its last erasure; 0 if it has had none.</returns>
    public static ulong WriteScrubbed(Stream section, Stream output)
    {
        ulong lastErasure = 0;
        BackupShards.Load(section, shard =>
        {
            BackupShards.FinishRemovals(shard);

            using ReplicatedStateCapture capture = shard.Capture(default);
            capture.WriteTo(output);
            lastErasure = ((EntityMachine)shard.Machine).Tables.Catalog.LastErasure;
        });
        return lastErasure;
    }
}
