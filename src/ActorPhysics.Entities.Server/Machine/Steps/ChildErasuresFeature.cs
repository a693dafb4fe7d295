using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Steps;

/// <summary>
/// Passes the erasure of a process on to its children. It keeps their list through a deletion and a put-back, because
/// an erasure may follow those. See docs/design/children.md.
/// </summary>
internal sealed class ChildErasuresFeature : Feature
{
    // It decides replicated state, so it cannot change.
    private const int ChildrenPerStep = 128;

    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.FormerChildren, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.Nothing),
    ];

    /// <summary>Takes the list out of the row, so that its items stay. Call before the outcome changes anything.</summary>
    public static void KeepChildren(in EntityWrite write, Outcome outcome)
    {
        bool dropsCollections = outcome is { Deleted: true } or { Erases: true }
            or { Replaces: not null } or { PutBack.ReplacesCollections: true };
        if (dropsCollections && write.Context.MachineVersion >= EntityVersions.Release07
            && write.Row.Collections.FirstOrDefault(static each => each.Name == StepItems.Children) is { } map)
        {
            write.Row.Collections.Remove(map);
            write.Tables.Put(KeyOf(write.Entity, map.Id), new FormerChildren { Map = map });
        }
    }

    public override bool ContinueErasure(in ErasureStep step)
    {
        if (step.Context.MachineVersion < EntityVersions.Release07 || FindFirst(step) is not { } children)
        {
            return false;
        }

        // The erasing commit has yet to queue its own messages, and a child must get its cancellation first.
        byte[] key = KeyOf(step.Entity, children.Map.Id);
        if (!children.IsDue)
        {
            step.Tables.Put(key, new FormerChildren(children) { IsDue = true });
            return true;
        }

        var read = new ReadItems { Collection = children.Map.Id, From = children.From, Limit = ChildrenPerStep };
        ItemPage page = ItemRows.Read(step.Tables, step.Entity, read);

        // The messages take turns with those of other entities, however many they are.
        var sender = new EntityRow { Turns = { children.Turns } };
        foreach (Item item in page.Items)
        {
            // An import may have damaged it.
            if (StepItems.TryDecode(item.Value, Send.Parser) is { } link && EntityRequests.IsKey(link.Entity.Span))
            {
                step.Tables.Lanes.Add(step.Context, step.Entity, OrderFor(step, link.Entity), sender);
            }
        }

        if (page.HasMore)
        {
            ByteString next = ByteString.CopyFrom([.. page.Items[^1].Key.Span, 0]);
            step.Tables.Put(key, new FormerChildren { Map = children.Map, From = next, Turns = { sender.Turns }, IsDue = true });
            return true;
        }

        step.Tables.Store.Delete(key);
        ItemRows.DropAll(step.Tables, step.Entity, new EntityRow { Collections = { children.Map } });
        return FindFirst(step) is not null;
    }

    /// <summary>It counts as work of an erased entity, so that no scrub calls the cluster clean before it is done.</summary>
    private static OwedItem OrderFor(in ErasureStep step, ByteString child)
    {
        var parent = new ParentRow { Key = ByteString.CopyFrom(step.Entity).ToStringUtf8(), IsCancelled = step.Rest.CancelsCalls };
        var order = new Message { Name = StepItems.EraseMessage, Json = StepItems.Encode(parent) };
        return new OwedItem
        {
            Id = EffectIds.OfClock(step.Clock, $"{parent.Key}\0{child.ToStringUtf8()}"),
            Queue = OwedQueues.Messages,
            Call = new EntityCall { Key = child, Message = order },
            Since = step.Context.Time.UnixMilliseconds,
            AfterErasure = ErasedAnswers.Answered,
            OutlastsErasure = true,
        };
    }

    /// <summary>A list that was begun after the erasure belongs to a new process.</summary>
    private static FormerChildren? FindFirst(in ErasureStep step)
    {
        StoreCursor row = step.Tables.Store.Scan(KeyOf(step.Entity, 0), KeyOf(step.Entity, step.Clock));
        return row.MoveNext() ? FormerChildren.Parser.ParseFrom(row.Value) : null;
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity, ulong map) =>
        EntityKeys.Owned(EntityTable.FormerChildren, entity, SortableNumber.Bytes((long)map));
}
