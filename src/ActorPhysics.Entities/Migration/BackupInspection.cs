using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Actors.StateMachines.Entities.Owed;
using ActorPhysics.Actors.StateMachines.Handoffs;
using ActorPhysics.Actors.StateMachines.Parts;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Migration;

/// <summary>Goes through the entities' shards in a backup, and tries this build on all that they hold.</summary>
internal sealed class BackupInspection(EntityTypes types)
{
    private bool _hasShards;

    public long States { get; private set; }
    public long Timers { get; private set; }
    public long Messages { get; private set; }
    public List<UnreadableEntity> Unreadable { get; } = [];

    public void Read(string path)
    {
        // Damage must not pass for an unreadable state.
        BackupFile.Verify(path);
        BackupFile.Read(path, (_, reader) => ReadGroup(reader));
        if (!_hasShards)
        {
            throw new ArgumentException($"The backup '{path}' does not hold the space '{EntityRequests.Name}'.", nameof(path));
        }

        Unreadable.Sort((one, other) => string.CompareOrdinal(one.ToString(), other.ToString()));
    }

    /// <summary>The manifest does not name the machines of shards.</summary>
    private static bool HoldsEntities(FileStream section)
    {
        Span<byte> start = stackalloc byte[ReplicatedStateFormat.PeekBytes];
        section.Position = 0;
        return ReplicatedStateFormat.PeekMachine(start[..section.ReadAtLeast(start, start.Length, throwOnEndOfStream: false)]) == EntityRequests.Name;
    }

    private static FileStream CreateScratch() =>
        new(Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.None, bufferSize: 64 * 1024, FileOptions.DeleteOnClose);

    private static IEnumerable<Item> ReadItems(EntityTables tables, ByteString entity, CollectionRow collection)
    {
        var read = new ReadItems { Collection = collection.Id, Limit = EntityRequests.MaxPageRows };
        while (ItemRows.Read(tables, entity.Span, read).Items is [.., var last] items)
        {
            foreach (Item item in items)
            {
                yield return item;
            }

            read.From = ByteString.CopyFrom([.. last.Key.Span, 0]);
        }
    }

    private void ReadGroup(BackupReader reader)
    {
        using FileStream section = CreateScratch();
        reader.CopySection(section);
        if (!HoldsEntities(section))
        {
            return;
        }

        _hasShards = true;
        section.Position = 0;
        var shard = ReplicatedState.Restore(EntityMachine.Definition, section, out _);
        CheckStore((EntityMachine)shard.Machine, shard.Outbox);
        CheckMovingKeys(shard);
        foreach (ReadOnlyMemory<byte> command in shard.Transactions?.Prepared.SelectMany(part => part.Commands) ?? [])
        {
            CheckUndecided(EntityRequest.Parser.ParseFrom(command.Span));
        }
    }

    /// <summary>During a split or merge, the keys that have left one shard may not have reached the other.</summary>
    private void CheckMovingKeys(ReplicatedState shard)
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
        CheckStore(machine, parts.Outbox.State);
    }

    private void CheckStore(EntityMachine machine, OutboxState outbox)
    {
        for (StoreCursor row = machine.Tables.Scan(EntityTable.Entities); row.MoveNext();)
        {
            var key = ByteString.CopyFrom(EntityKeys.EntityOf(row.Key));
            EntityRow entity = machine.Tables.Rows.ReadAt(row);
            CheckState(key, entity.State);
            foreach (CollectionRow collection in entity.Collections)
            {
                CheckItems(key, collection.Name, collection.IsList, ReadItems(machine.Tables, key, collection));
            }
        }

        for (StoreCursor row = machine.Tables.Scan(EntityTable.Timers); row.MoveNext();)
        {
            CheckTimer(ByteString.CopyFrom(EntityKeys.EntityOf(row.Key)), TimerRow.Parser.ParseFrom(row.Value));
        }

        foreach (OutboundEffect effect in outbox.Pending.Values.Select(each => each.Effect).Concat(outbox.Dead.Values.Select(each => each.Effect)))
        {
            CheckOwed(effect.Destination, EntityCall.Parser.ParseFrom(effect.Payload.Span));
        }

        foreach (OwedItem item in OwedListing.ReadAll(machine.Tables))
        {
            CheckOwed(item.Queue, item.Call);
        }
    }

    private void CheckOwed(string queue, EntityCall call)
    {
        // A timer that has fired still has its row.
        if (call.Origin is null && (Queues.IsOfEntities(queue) || call.AnswerToken != 0))
        {
            CheckMessage(call.Key, call.Message);
        }
    }

    private void CheckUndecided(EntityRequest request)
    {
        foreach (Outcome outcome in request.Commit?.Outcomes ?? [])
        {
            CheckState(request.Key, outcome.State);
            foreach (CollectionEdits edits in outcome.Collections)
            {
                CheckItems(request.Key, edits.Name, edits.IsList, edits.Items.Where(item => !item.Value.IsEmpty));
            }

            foreach (TimerRow timer in outcome.Timers)
            {
                CheckTimer(request.Key, timer);
            }

            foreach (Send send in outcome.Sends.Where(each => each.HasEntity || each.WantsAnswer))
            {
                CheckMessage(send.HasEntity ? send.Entity : request.Key, send.Message);
            }
        }
    }

    private void CheckState(ByteString key, ByteString state)
    {
        if (!state.IsEmpty && !EntityRequests.IsInternal(key.Span))
        {
            States++;
            Check(key, "state", state, type => type.Rewrite(type.IdOf(key), state, mayKeepNested: false));
        }
    }

    /// <summary>One item stands for its collection, which may have a million like it.</summary>
    private void CheckItems(ByteString key, string name, bool isList, IEnumerable<Item> items)
    {
        string part = $"{(isList ? "list" : "map")} '{name}'";
        int known = Unreadable.Count;
        foreach (Item item in items.TakeWhile(_ => Unreadable.Count == known))
        {
            Check(key, part, item.Value, type =>
            {
                CollectionType declared = type.Collections.GetValueOrDefault(name) is { } found && found.IsList == isList
                    ? found
                    : throw new EntityException(EntityFailure.IncompatibleState, $"{type.Class.Name} declares no {part}.");
                declared.RequireChangeable(item.Value);
            });
        }
    }

    private void CheckTimer(ByteString key, TimerRow timer)
    {
        // An expiry has no message to read.
        if (timer.Message is { Name.Length: > 0 } message)
        {
            Timers++;
            Check(key, $"timer '{timer.Name}'", message.Json, type => type.HandlerNamed(message.Name).Decode(message));
        }
    }

    private void CheckMessage(ByteString key, Message message)
    {
        Messages++;
        Check(key, $"message {message.Name}", message.Json, type => type.HandlerNamed(message.Name).Decode(message));
    }

    private void Check(ByteString key, string part, ByteString json, Action<EntityType> read)
    {
        try
        {
            read(types.Find(key.Span) ?? throw types.Unknown($"'{key.ToStringUtf8()}'"));
        }
        catch (EntityException fault)
        {
            Unreadable.Add(UnreadableEntity.Of(key, part, fault, json));
        }
    }
}
