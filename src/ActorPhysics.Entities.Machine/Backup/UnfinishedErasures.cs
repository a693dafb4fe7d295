using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Names what a restore cannot repeat of an erasure, since it runs no handler. Each note is a dead letter of the erased entity that can only be
/// dropped, so it moves with that entity, and shows wherever failures do.
/// </summary>
internal static class UnfinishedErasures
{
    private const string Request = "$erasure";

    // No other work has this clock, so the notes lie together among the dead letters.
    private const ulong ClockOfIds = 1;

    /// <summary>Call before the entity is erased again.</summary>
    public static void Note(EntityTables tables, Tombstone erasure, LogTime now)
    {
        if (string.Join("; ", GapsOf(tables, erasure)) is { Length: > 0 } gaps)
        {
            Add(tables, erasure, erasure.Key, $"was erased again by a restore, but {gaps}.", now);
        }

        foreach (ByteString other in erasure.Effects?.Others ?? [])
        {
            Add(tables, erasure, other, $"was erased again by a restore, without what that did to {other.ToStringUtf8()}.", now);
        }
    }

    public static void NoteLostCommit(EntityTables tables, Tombstone erasure, LogTime now) => Add(
        tables, erasure, erasure.Key, "was in a transaction at the restore point, which has committed. Its state of that time lacks that.", now);

    /// <inheritdoc cref="IErasingMachine.ReadUnfinishedErasures"/>
    public static IEnumerable<(string Key, string Reason)> Read(EntityTables tables)
    {
        var first = new EffectId(default, new Coordinate(default, default, default, new LogIndex(ClockOfIds)), default, 0);
        StoreCursor row = tables.Store.Scan(OwedKeys.Dead(EffectIds.Encode(first).Span, []), [(byte)EntityTable.DeadLetters + 1]);
        while (row.MoveNext() && DeadRow.Parser.ParseFrom(row.Value) is { Item.Queue: OwedQueues.Erasures } note)
        {
            yield return (note.Item.Call.Key.ToStringUtf8(), note.Reason);
        }
    }

    private static IEnumerable<string> GapsOf(EntityTables tables, Tombstone erasure)
    {
        if (erasure.Effects is not { } effects)
        {
            return ["the release that erased it did not record what else that caused"];
        }

        ulong version = tables.Rows.ReadHead(erasure.Key.Span).Version;
        bool mayHaveState = version != 0 || OwedListing.ReadPendingOf(tables, erasure.Key).Any();
        (bool Holds, string Text)[] gaps =
        [
            (effects.GoesOn && mayHaveState, "it lacks the state that it went on with"),
            (version != 0 && version != effects.ErasedVersion, "it had another state at the restore point than at its erasure"),
            (effects.Others.Count > 0, "other entities lack their part"),
            (effects.HasCalls, "its calls are not repeated"),
            (effects.HasEvents, "its events are not recorded"),
            (effects.IsIncomplete, "not all that it caused is known"),
        ];
        return gaps.Where(gap => gap.Holds).Select(gap => gap.Text);
    }

    private static void Add(EntityTables tables, Tombstone erasure, ByteString about, string text, LogTime now)
    {
        string reason = $"{erasure.Key.ToStringUtf8()} {text}";
        var item = new OwedItem
        {
            Id = EffectIds.OfClock(ClockOfIds, reason),
            Queue = OwedQueues.Erasures,
            Call = new EntityCall { Key = about, Message = new Message { Name = Request } },
            Since = erasure.Time,
            AfterErasure = ErasedWork.Unanswered,
        };
        byte[] key = OwedKeys.Dead(item.Id.Span, erasure.Key.Span);
        DeadLetters.Remove(tables, key);
        tables.Put(key, new DeadRow { Item = item, GivenUpAt = now.UnixMilliseconds, Reason = reason });
        tables.Queues.Change(item.Queue).Dead++;
    }
}
