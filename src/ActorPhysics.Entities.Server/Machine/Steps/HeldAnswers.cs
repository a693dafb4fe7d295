using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Steps;

/// <summary>
/// Sends a deleted process the answers that its fan-outs held, a page at a time. See docs/design/children.md.
/// Invariant: a map that was detached is named by exactly one pending message, or is dropped.
/// </summary>
internal static class HeldAnswers
{
    // It decides replicated state, so it cannot change.
    private const int AnswersPerPage = 64;

    /// <summary>Takes the map out of the row, so that the deletion leaves its items. Null if it has none.</summary>
    public static UnsentAnswers? Detach(in EntityWrite write, AnswerRelease release)
    {
        var taken = new CollectionEdits { Name = StepItems.Main, Items = { release.Taken.Select(static key => new Item { Key = key }) } };
        ItemRows.Apply(write.Tables, write.Context, write.Entity, write.Row, taken);
        if (write.Row.Collections.FirstOrDefault(static each => each.Name == StepItems.Main) is not { } map)
        {
            return null;
        }

        write.Row.Collections.Remove(map);
        return new UnsentAnswers { Map = map, From = StepItems.HeldAnswerPrefix };
    }

    /// <summary>Call when an item has left its lane, however it has ended.</summary>
    public static void ContinueAfter(EntityTables tables, in ApplyContext context, OwedItem item)
    {
        if (item is { IsUndone: true, UnsentAnswers: { } undone })
        {
            ItemRows.DropAll(tables, item.Call.Key.Span, new EntityRow { Collections = { undone.Map } });
        }
        else if (item.UnsentAnswers is { } rest)
        {
            item.UnsentAnswers = null;
            var ids = new OutcomeIds(context, cause: null, ShardHeadStarts.Of(tables, item, context.Time), item.FirstRun);
            SendPage(tables, context, item.Call.Key, rest, item.AfterErasure, ids);
        }
    }

    /// <summary>The answers that have yet to be queued behind an item, for an export.</summary>
    public static IEnumerable<OwedItem> ReadRest(EntityTables tables, ApplyContext context, OwedItem item)
    {
        IEnumerable<Item> items = ItemRows.ReadAll(tables, item.Call.Key, item.UnsentAnswers.Map)
            .SkipWhile(each => EntityScan.KeyOrder.Compare(each.Key, item.UnsentAnswers.From) < 0);
        return AnswersIn(items, context, item.Call.Key, item.AfterErasure, new OutcomeIds(context, cause: null));
    }

    public static void SendPage(
        EntityTables tables, in ApplyContext context, ByteString entity, UnsentAnswers rest, uint afterErasure, OutcomeIds ids)
    {
        ItemPage page = ItemRows.Read(tables, entity.Span, new ReadItems { Collection = rest.Map.Id, From = rest.From, Limit = AnswersPerPage });
        List<OwedItem> answers = AnswersIn(page.Items, context, entity, afterErasure, ids);

        if (page.HasMore && answers is [.., var last])
        {
            last.UnsentAnswers = new UnsentAnswers { Map = rest.Map, From = ByteString.CopyFrom([.. page.Items[^1].Key.Span, 0]) };
        }
        else
        {
            ItemRows.DropAll(tables, entity.Span, new EntityRow { Collections = { rest.Map } });
        }

        foreach (OwedItem answer in answers)
        {
            tables.Lanes.Add(context, entity.Span, answer);
        }
    }

    private static List<OwedItem> AnswersIn(
        IEnumerable<Item> items, in ApplyContext context, ByteString entity, uint afterErasure, OutcomeIds ids)
    {
        List<OwedItem> answers = [];
        foreach (Item item in items.Where(StepItems.IsHeldAnswer))
        {
            // An import may have damaged it.
            if (StepItems.TryDecode(item.Value, Send.Parser)
                is { Message: { Name: not "", Answer: not null }, Cause.Length: EffectIds.Bytes } held)
            {
                var late = new Send
                {
                    Entity = entity,
                    Message = held.Message,
                    Cause = held.Cause,
                    AfterErasure = afterErasure,
                };
                late.NeedsEntity = afterErasure == 0 && context.MachineVersion >= EntityVersions.Release07;
                answers.Add(Sends.ItemOf(context, entity, late, ids));
            }
        }

        return answers;
    }
}
