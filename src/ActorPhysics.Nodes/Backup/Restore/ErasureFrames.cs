using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>Puts later erasures at the end of the shards' sections, so that whoever reads a section repeats them.</summary>
internal static class ErasureFrames
{
    /// <param name="spool">It has all sections of the manifest, and those of the shards in the form of a replay.</param>
    public static void Append(GroupSpool spool, BackupManifest manifest, BackupGroup[] shards, ByteString erasures)
    {
        if (shards is [])
        {
            return;
        }

        ConfigState config = BackupState.ReadConfig(new BackupSections("", manifest, spool.OpenRead));
        foreach (IGrouping<ulong, BackupGroup> alike in shards.GroupBy(shard => config.HandoffOf(shard.Id)?.Taker.Value ?? 0))
        {
            byte[] frame = BackupState.Frame(new() { LaterErasures = erasures, Taker = alike.Key });
            foreach (BackupGroup shard in alike)
            {
                spool.Append(shard.Id, frame);
            }
        }
    }

    public static bool HoldsEntities(BackupSections backup, BackupGroup group)
    {
        using Stream section = backup.Open(group.Id);
        return BackupState.PeekMachine(section) == EntityEnvelope.Name;
    }

    /// <summary>Copies a backup into an empty spool, and returns that copy with the erasures.</summary>
    public static BackupSections AddTo(BackupSections backup, ByteString erasures, GroupSpool spool)
    {
        List<BackupGroup> shards = [];
        foreach (BackupGroup group in backup.Manifest.Groups)
        {
            using Stream section = backup.Open(group.Id);
            if (BackupState.PeekMachine(section) == EntityEnvelope.Name)
            {
                shards.Add(group);
                spool.Append(group.Id, output => BackupState.CopyAsReplay(group, section, output));
            }
            else
            {
                section.Position = 0;
                spool.Append(group.Id, section.CopyTo);
            }
        }

        Append(spool, backup.Manifest, [.. shards], erasures);
        return backup with { Open = spool.OpenRead };
    }
}
