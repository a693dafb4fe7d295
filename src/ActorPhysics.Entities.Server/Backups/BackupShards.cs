using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Loads the entities' shards from a backup, one at a time.</summary>
/// <param name="onUndecided">Gets each request of a transaction that is prepared in the shard.</param>
/// <param name="onMovingKeys">During a split or merge, the keys that have left one shard may not have reached the other.</param>
internal sealed class BackupShards(
    Action<EntityRequest> onUndecided, Action<EntityMachine, OutboxState> onShard, Action<EntityMachine, OutboxState> onMovingKeys)
{
    private const long MaxBytesInMemory = 64 * 1024 * 1024;

    /// <summary>Gets each shard before the other callbacks get its parts.</summary>
    public Action<ReplicatedState>? OnLoaded { get; init; }

    /// <summary>Gets each shard after them, and may change it.</summary>
    public Action<ReplicatedState>? OnRead { get; init; }

    /// <param name="onlyKey">If it is given, the shards that cannot have this entity are left out.</param>
    /// <exception cref="ArgumentException">The backup holds no entities.</exception>
    public void Read(BackupSections backup, ByteString? onlyKey = null)
    {
        GroupId[]? wanted = onlyKey is null ? null : ShardsOf(onlyKey, backup);
        bool hasShards = false;
        foreach (BackupGroup group in backup.Manifest.Groups.Where(group => wanted?.Contains(group.Id) != false))
        {
            using Stream section = backup.Open(group.Id);

            // The manifest does not name the machines of shards.
            if (BackupState.PeekMachine(section) == EntityEnvelope.Name)
            {
                hasShards = true;
                Load(section, Read);
            }
        }

        if (!hasShards)
        {
            throw new ArgumentException($"The backup '{backup.Name}' does not hold the space '{EntityEnvelope.Name}'.");
        }
    }

    private static GroupId[]? ShardsOf(ByteString key, BackupSections backup)
    {
        try
        {
            return ShardsOf(key, BackupState.ReadConfig(backup));
        }
        catch (InvalidDataException)
        {
            // Reading all shards gives the same result, and may rescue an entity from a backup that cannot be restored.
            return null;
        }
    }

    /// <summary>The key's owner, and the other party of that shard's split or merge. Null if the owner is not known.</summary>
    private static GroupId[]? ShardsOf(ByteString key, ConfigState config) =>
        config.Spaces.GetValueOrDefault(EntityEnvelope.Name)?.Map.Find(EntityEnvelope.PlaceOf(key.Span))
            .Group is not { } owner ? null
        : config.HandoffOf(owner) is { } handoff ? [handoff.Giver, handoff.Taker]
        : [owner];

    public static FileStream CreateScratch() =>
        new(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, bufferSize: 64 * 1024, FileOptions.DeleteOnClose);

    /// <summary>The state is valid only during the call of <paramref name="use"/>.</summary>
    public static void Load(Stream section, Action<ReplicatedState> use)
    {
        if (section.Length <= MaxBytesInMemory || NodeStore.Obstacle is not null)
        {
            use(BackupState.Restore(EntityMachine.Definition, section));
            return;
        }

        DirectoryInfo scratch = Directory.CreateTempSubdirectory("actorphysics-");
        try
        {
            using var store = new NodeStore(scratch.FullName, memoryBytes: 4 * MaxBytesInMemory, StorePorts.Local);
            use(BackupState.Restore(EntityMachine.Definition.OnDisk(store), section));
        }
        finally
        {
            scratch.Delete(recursive: true);
        }
    }

    /// <summary>
    /// Does all remaining steps of the erasures and put-backs in a copy of a shard, and returns their context.
    /// </summary>
    public static ApplyContext FinishRemovals(ReplicatedState shard)
    {
        EntityTables tables = ((EntityMachine)shard.Machine).Tables;
        bool hasOnlyRepeatedErasures = tables.Catalog.LastErasure != 0
            && shard.MachineVersion < EntityVersions.Release05;
        ApplyContext context = hasOnlyRepeatedErasures
            ? FixedRules.OfRepeatedErasure(shard.Applied, shard.Time)
            : new ApplyContext(shard.Applied, Ordinal: default, shard.Time) { MachineVersion = shard.MachineVersion };
        while (Array.Find(Feature.All, each => each.IsRemoving(tables, tables.Clock)) is { } feature)
        {
            feature.Step(tables, context);
            tables.Save();
        }

        return context;
    }

    private void Read(ReplicatedState shard)
    {
        OnLoaded?.Invoke(shard);
        onShard((EntityMachine)shard.Machine, shard.Outbox);
        ReadMovingKeys(shard);
        foreach (ReadOnlyMemory<byte> command in shard.Transactions?.Prepared.SelectMany(part => part.Commands) ?? [])
        {
            onUndecided(EntityRequest.Parser.ParseFrom(command.Span));
        }

        OnRead?.Invoke(shard);
    }

    private void ReadMovingKeys(ReplicatedState shard)
    {
        if (shard.Ownership?.Outgoing is not { } handoff)
        {
            return;
        }

        using FileStream keys = CreateScratch();
        while (shard.TryReadParcel(handoff.Id, keys.Position, maxBytes: 1024 * 1024, out ReadOnlyMemory<byte> piece) && !piece.IsEmpty)
        {
            keys.Write(piece.Span);
        }

        keys.Position = 0;
        var machine = (EntityMachine)EntityMachine.Definition.Create();
        var parts = StateParts.OfNewGroup();
        ParcelFormat.Absorb(keys, machine, parts);
        EntityMachine departed = shard.Rows is { KeepsDeparted: true } ? ((EntityMachine)shard.Machine).Departed() : machine;
        LaterErasures.RepeatDeparted(shard, departed.Tables);
        onMovingKeys(departed, parts.Outbox.State);
    }
}
