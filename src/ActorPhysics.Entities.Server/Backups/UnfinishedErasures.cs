using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>
/// Names what a restore cannot repeat of an erasure, since it runs no handler. Each note is a dead letter of the erased entity that can only be
/// dropped, so it moves with that entity, and shows wherever failures do.
/// </summary>
internal static class UnfinishedErasures
{
    private const string Request = "$erasure";
    private const string LostCommit = "was in a transaction at the restore point, which has committed. Its state of that time lacks that.";
    private const int RowsPerPage = 512;

    // No other work has this clock, so the notes lie together among the dead letters.
    private const ulong ClockOfIds = 1;

    /// <summary>Call before the entity is erased again.</summary>
    public static void Note(EntityTables tables, Tombstone erasure, LogTime now)
    {
        ulong version = tables.Rows.ReadHead(erasure.Key.Span).Version;
        bool mayHaveState = version != 0 || OwedListing.ReadPendingOf(tables, erasure.Key).Any();
        if (Describe(erasure, mayHaveState, hasOtherState: version != 0 && version != erasure.Effects?.ErasedVersion) is { } text)
        {
            Add(tables, erasure, erasure.Key, text, now);
        }

        foreach (ByteString other in erasure.Effects?.Others ?? [])
        {
            Add(tables, erasure, other, $"was erased again by a restore, without what that did to {other.ToStringUtf8()}.", now);
        }
    }

    public static void NoteLostCommit(EntityTables tables, Tombstone erasure, LogTime now) => Add(tables, erasure, erasure.Key, LostCommit, now);

    /// <summary>
    /// Whether a restore has repeated the entity's last erasure, and an operator has brought the entity back since.
    /// </summary>
    public static bool IsPutBack(EntityTables tables, ReadOnlySpan<byte> entity, Tombstone? erasure) =>
        erasure is { IsRepeated: true } && tables.Rows.ReadHead(entity).Version != 0
        && (Members.Find(tables, entity)?.ReplacedClock > erasure.Clock
            || PutBacksFeature.TokenOf(tables, entity) != 0);

    /// <summary>Whether the entity's last erasure has a note. Its id follows from its text, of which there are few.</summary>
    public static bool HasNote(EntityTables tables, ReadOnlySpan<byte> entity, Tombstone? erasure)
    {
        if (erasure is not { IsRepeated: true } || !HasAny(tables))
        {
            return false;
        }

        ByteString key = ByteString.CopyFrom(entity);
        string?[] texts =
        [
            Describe(erasure, mayHaveState: true, hasOtherState: true),
            Describe(erasure, mayHaveState: true, hasOtherState: false),
            Describe(erasure, mayHaveState: false, hasOtherState: false),
            LostCommit,
        ];
        return texts.OfType<string>().Any(text => tables.Store.TryGet(OwedKeys.Dead(IdOf(ReasonOf(key, text)).Span, key.Span), out _));
    }

    public static UnsettledPage ReadPage(EntityTables tables, ReadUnsettled query)
    {
        var page = new UnsettledPage();
        StoreCursor row = tables.Store.Scan(Tombstones.KeyOf(query.From.Span), Tombstones.KeyOf(query.End.Span));
        for (int rows = 0; HasAny(tables) && row.MoveNext(); rows++)
        {
            ByteString key = ByteString.CopyFrom(EntityKeys.EntityOf(row.Key));
            if (rows == RowsPerPage)
            {
                page.Next = key;
                break;
            }

            Tombstone erasure = Tombstone.Parser.ParseFrom(row.Value);
            if (HasNote(tables, key.Span, erasure) && !(query.OmitsPutBack && IsPutBack(tables, key.Span, erasure)))
            {
                page.Keys.Add(key);
            }
        }

        return page;
    }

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

    private static bool HasAny(EntityTables tables) => tables.Queues.Find(OwedQueues.Erasures)?.Dead > 0;

    private static string ReasonOf(ByteString entity, string text) => $"{entity.ToStringUtf8()} {text}";

    private static ByteString IdOf(string reason) => EffectIds.OfClock(ClockOfIds, reason);

    /// <summary>Null if nothing is missing. Stored notes are found by these texts, so they cannot change.</summary>
    private static string? Describe(Tombstone erasure, bool mayHaveState, bool hasOtherState) =>
        string.Join("; ", GapsOf(erasure, mayHaveState, hasOtherState)) is [_, ..] gaps ? $"was erased again by a restore, but {gaps}." : null;

    private static IEnumerable<string> GapsOf(Tombstone erasure, bool mayHaveState, bool hasOtherState)
    {
        if (erasure.Effects is not { } effects)
        {
            return ["the release that erased it did not record what else that caused"];
        }

        (bool Holds, string Text)[] gaps =
        [
            (effects.GoesOn && mayHaveState, "it lacks the state that it went on with"),
            (hasOtherState, "it had another state at the restore point than at its erasure"),
            (effects.Others.Count > 0, "other entities lack their part"),
            (effects.HasCalls, "its calls are not repeated"),
            (effects.HasEvents, "its events are not recorded"),
            (effects.IsIncomplete, "not all that it caused is known"),
        ];
        return gaps.Where(gap => gap.Holds).Select(gap => gap.Text);
    }

    private static void Add(EntityTables tables, Tombstone erasure, ByteString about, string text, LogTime now)
    {
        string reason = ReasonOf(erasure.Key, text);
        var item = new OwedItem
        {
            Id = IdOf(reason),
            Queue = OwedQueues.Erasures,
            Call = new EntityCall { Key = about, Message = new Message { Name = Request } },
            Since = erasure.Time,
            AfterErasure = ErasedAnswers.Unanswered,
        };
        byte[] key = OwedKeys.Dead(item.Id.Span, erasure.Key.Span);
        DeadLetters.Remove(tables, key);
        tables.Put(key, new DeadRow { Item = item, GivenUpAt = now.UnixMilliseconds, Reason = reason });
        tables.Queues.Change(item.Queue).Dead++;
    }
}
