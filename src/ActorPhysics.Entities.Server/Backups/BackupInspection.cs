using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Goes through the entities' shards in a backup, and tries this build on all that they hold.</summary>
internal sealed class BackupInspection(EntityTypes types)
{
    public long States { get; private set; }
    public long Timers { get; private set; }
    public long Messages { get; private set; }
    public List<UnreadableEntity> Unreadable { get; } = [];

    public void Read(string path)
    {
        new BackupShards(CheckUndecided, CheckStore, CheckStore).Read(BackupSections.OfFile(path));
        Unreadable.Sort((one, other) => string.CompareOrdinal(one.ToString(), other.ToString()));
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
                CheckItems(key, collection.Name, collection.IsList, ItemRows.ReadAll(machine.Tables, key, collection));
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

        foreach (OwedItem item in OwedListing.ReadAll(machine.Tables).Where(item => item.AfterErasure == 0 && !GateMessages.IsOne(item)))
        {
            CheckOwed(item.Queue, item.Call);
        }
    }

    private void CheckOwed(string queue, EntityCall call)
    {
        // A timer that has fired still has its row.
        if (call.Origin is null && (OwedQueues.IsOfEntities(queue) || call.AnswerToken != 0))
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
        if (!state.IsEmpty && !EntityEnvelope.IsInternal(key.Span))
        {
            States++;
            Check(key, "state", state, type => type.Rewrite(type.IdOf(key), state, mayKeepNested: false));
        }
    }

    /// <summary>One item stands for its collection, which may have a million like it.</summary>
    private void CheckItems(ByteString key, string name, bool isList, IEnumerable<Item> items)
    {
        if (StepItems.IsMap(name))
        {
            return;
        }

        string part = $"{(isList ? "list" : "map")} '{name}'";
        int known = Unreadable.Count;
        foreach (Item item in items.TakeWhile(_ => Unreadable.Count == known))
        {
            Check(key, part, item.Value, type =>
            {
                if (type.Rules.RemovedCollections.Contains(name))
                {
                    return;
                }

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
        Check(key, $"message {message.Name}", message.Json, type =>
        {
            if (!type.Ignores(message))
            {
                type.Decode(type.HandlerNamed(message.Name), message);
            }
        });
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
