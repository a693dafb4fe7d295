using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.StateMachines.Handoffs;
using ActorPhysics.Actors.StateMachines.Parts;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>Loads the entities' shards from a backup, one at a time.</summary>
/// <param name="onUndecided">Gets each request of a transaction that is prepared in the shard.</param>
/// <param name="onMovingKeys">During a split or merge, the keys that have left one shard may not have reached the other.</param>
internal sealed class BackupShards(
    Action<EntityRequest> onUndecided, Action<EntityMachine, OutboxState> onShard, Action<EntityMachine, OutboxState> onMovingKeys)
{
    private bool _hasShards;

    /// <exception cref="ArgumentException">The backup holds no entities.</exception>
    public void Read(string path)
    {
        // Damage must not pass for an unreadable state.
        BackupReader.ReadAll(path, static (_, reader) => reader.CopySection(Stream.Null));
        BackupReader.ReadAll(path, (_, reader) => ReadGroup(reader));
        if (!_hasShards)
        {
            throw new ArgumentException($"The backup '{path}' does not hold the space '{EntityRequests.Name}'.", nameof(path));
        }
    }

    private static FileStream CreateScratch() =>
        new(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, bufferSize: 64 * 1024, FileOptions.DeleteOnClose);

    private void ReadGroup(BackupReader reader)
    {
        using FileStream section = CreateScratch();
        reader.CopySection(section);

        // The manifest does not name the machines of shards.
        if (BackupState.PeekMachine(section) != EntityRequests.Name)
        {
            return;
        }

        _hasShards = true;
        ReplicatedState shard = BackupState.Restore(EntityMachine.Definition, section);
        onShard((EntityMachine)shard.Machine, shard.Outbox);
        ReadMovingKeys(shard);
        foreach (ReadOnlyMemory<byte> command in shard.Transactions?.Prepared.SelectMany(part => part.Commands) ?? [])
        {
            onUndecided(EntityRequest.Parser.ParseFrom(command.Span));
        }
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
        onMovingKeys(shard.Rows is { KeepsDeparted: true } ? ((EntityMachine)shard.Machine).Departed() : machine, parts.Outbox.State);
    }
}
