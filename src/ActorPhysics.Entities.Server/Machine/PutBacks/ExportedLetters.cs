using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

/// <summary>
/// The messages among the dead letters of a shard in a backup. One to another entity is a dead letter again after a put-back, since its receiver's
/// state lacks it even if an operator has requeued it since.
/// </summary>
internal sealed class ExportedLetters
{
    private readonly EntityTables _tables;
    private readonly HashSet<ByteString> _withOwn = [];
    private readonly Dictionary<ByteString, List<byte[]>> _keysBySender = [];

    public ExportedLetters(EntityTables tables)
    {
        _tables = tables;
        for (StoreCursor row = tables.Scan(EntityTable.DeadLetters); row.MoveNext();)
        {
            DeadRow dead = DeadRow.Parser.ParseFrom(row.Value);
            ByteString owner = ByteString.CopyFrom(EntityKeys.EntityOf(row.Key));
            if (dead.Item.Queue != OwedQueues.Messages || DeadLetterErasures.IsOfErased(tables, row.Key, dead))
            {
                continue;
            }

            if (owner == dead.Item.Call.Key && dead.Item.Call.Message is { StepTag: not 0 } or { Name: not ['$', ..] })
            {
                _withOwn.Add(owner);
            }
            else if (UnsentMessages.IsToOther(owner.Span, dead.Item) && !HeldCalls.IsLetter(dead)
                && !UnsentMessages.IsUndoneLetter(tables, owner.Span, dead))
            {
                (_keysBySender.GetValueOrDefault(owner) ?? (_keysBySender[owner] = [])).Add(row.Key.ToArray());
            }
        }
    }

    public IEnumerable<ByteString> Owners => _keysBySender.Keys.Union(_withOwn);

    /// <param name="item">Of a line's sent messages.</param>
    public static void PutBack(in EntityWrite write, OwedItem item, string reason)
    {
        // It may have been requeued and given up again. Its new number shows that the state knows of it.
        DeadRow? present = write.Tables.Find(OwedKeys.Dead(item.Id.Span, write.Entity), DeadRow.Parser);
        OwedItem letter = present?.Item ?? item;
        if (present is null || UnsentMessages.IsUndoneLetter(write.Tables, write.Entity, present))
        {
            letter.Number = write.Tables.Tick(write.Context.Time);
            letter.FirstRun ??= item.FirstRun;

            // A line does not say whether later messages had overtaken it.
            letter.Order = 0;
            var end = new Settlement { Reason = present?.Reason ?? reason, IsInDoubt = present?.IsInDoubt == true };
            DeadLetters.Add(write.Tables, write.Entity, letter, end, write.Context.Time);
        }
    }

    /// <summary>Whether the entity has an answer or its own message among them, which no line holds.</summary>
    public bool HasOwn(ByteString entity) => _withOwn.Contains(entity);

    /// <summary>Call after the pending messages are read. Returns those that the line lacks.</summary>
    public List<EntityCall> ReadAll(ByteString entity, ExportedHeadStarts headStarts, PutBack contents)
    {
        List<EntityCall> missing = [];
        List<byte[]> keys = _keysBySender.GetValueOrDefault(entity) ?? [];
        int bytes = keys.Count == 0 ? 0 : contents.Awaited.Concat(contents.Sent).Sum(static work => work.CalculateSize());
        foreach (DeadRow dead in keys.Select(key => _tables.Find(key, DeadRow.Parser)!))
        {
            // No requeue came before the backup.
            AwaitedWork work = ExportedRequests.ToExported(entity, new OwedItem(dead.Item) { Since = headStarts.Time.UnixMilliseconds });
            work.FirstRun = null;
            work.Send.HeadStartMs = headStarts.Of(_tables, dead.Item);
            work.DeadReason = dead.Reason;
            bytes += work.CalculateSize();
            if (bytes <= ExportedRequests.MaxBytes && contents.Sent.Count < EntityRequests.MaxPageRows && !dead.IsInDoubt)
            {
                contents.Sent.Add(work);
            }
            else
            {
                missing.Add(new EntityCall { Key = dead.Item.Call.Key, Message = new Message { Name = dead.Item.Call.Message.Name } });
            }
        }

        return missing;
    }
}
