using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>
/// The entities that imports put back, and what a shard knows of its last restore. See docs/design/rewinds.md.
/// </summary>
internal sealed class RewindsFeature : Feature
{
    public override Table[] Tables =>
    [
        Table.BesideState(
            EntityTable.Members, Remains.RowsWithoutData, Remains.RowsWithoutData) with { IsCounted = true },
        Table.BesideState(EntityTable.Replacements, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing)
            .ByTime(),
    ];

    public static void NoteRestore(EntityTables tables)
    {
        tables.ChangeCatalog().RewoundClock = Math.Max(1, tables.Clock);
        tables.Catalog.RewoundTime = 0;
    }

    /// <summary>
    /// Whether the item or timer with this clock was in the backup from which the shard was restored.
    /// </summary>
    public static bool IsFromBackup(EntityTables tables, ulong clock) => clock <= tables.Catalog.RewoundClock;

    /// <summary>
    /// What the entity has begun before this time, a lost history may have begun too. It is 0 without a rewind, and the
    /// largest number until a release.
    /// </summary>
    public static ulong RewoundAt(EntityTables tables, PausedQueues paused, ReadOnlySpan<byte> entity)
    {
        if (paused.Released is not null || AwaitsTime(tables) || Members.FindOpen(tables, entity) is not null)
        {
            return ulong.MaxValue;
        }

        ulong ofRestore = Math.Max(tables.Catalog.RewoundTime, tables.Catalog.RestoredAt);
        ulong ofPutBack = Members.Find(tables, entity)?.ReplacedAt ?? PutBacksFeature.ImportedAt(tables, entity);
        return Math.Max(ofRestore, ofPutBack) is not 0 and var time ? time + ClockSkew.MaxMs : 0;
    }

    /// <summary>
    /// Whether a lost history may have sent the item. Such a call is never said to be certainly not carried out.
    /// </summary>
    public static bool MayRepeat(EntityTables tables, OwedItem item, LogTime now) =>
        item.MayRepeat || (item.Number != 0 && IsFromBackup(tables, item.Number))
        || item.FirstRun is not null || ShardHeadStarts.Of(tables, item, now) > 0;

    /// <summary>Call when an item is queued.</summary>
    public static void NoteQueued(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item) =>
        item.MayRepeat |= Members.FindOpen(tables, entity) is not null
            || context.Effects?.AwaitsRelease?.Invoke(item.Queue) == true;

    /// <summary>Only a restore erases a frozen entity, when it repeats an erasure that came after its backup.</summary>
    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        if (Members.Find(write.Tables, write.Entity) is { FrozenAt: not 0 } row)
        {
            ReplacementJobs.Abandon(write.Tables, write.Entity);
            PutBackSteps.Thaw(write.Tables, write.Context, write.Entity, row);
        }
    }

    public override bool IsRemoving(EntityTables tables, ulong clock) => !tables.Replacements.IsEmpty;

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        if (outcome.Replaces is { } replacement)
        {
            ReplacementJobs.Begin(write, replacement);
        }
    }

    /// <summary>The first step needs the entity's row to be saved. It is the only one for most entities.</summary>
    public override void Expire(in EntityWrite write)
    {
        if (write.Commit.Outcomes is [{ Replaces: not null }])
        {
            ReplacementJobs.Continue(write.Tables, write.Context, write.Entity);
        }
    }

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        Catalog own = tables.ChangeCatalog();
        own.RewoundClock = Math.Max(own.RewoundClock, arriving.RewoundClock);
        own.RewoundTime = Math.Max(own.RewoundTime, arriving.RewoundTime);
        own.HasMembers |= arriving.HasMembers;
        OpenPutBacks.Join(own, arriving);
    }

    public override void Count(EntityTables counts, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change)
    {
        MemberRow row = MemberRow.Parser.ParseFrom(value);
        if (row.Replacement is { } replacement)
        {
            OpenPutBacks.Open(counts, replacement, lostTo: 0);
        }

        OpenPutBacks.Count(counts, row, change);
    }

    public override void ClearCounts(EntityTables tables)
    {
        tables.ChangeCatalog().Frozen = 0;
        foreach (OpenRewind open in tables.Catalog.OpenPutBacks)
        {
            open.Entities = 0;
        }
    }

    public override void AddCounts(EntityTables tables, EntityTables counts)
    {
        tables.ChangeCatalog().Frozen += counts.Catalog.Frozen;
        foreach (OpenRewind open in tables.Catalog.OpenPutBacks)
        {
            open.Entities += OpenPutBacks.Find(counts, open.Id)?.Entities ?? 0;
        }
    }

    /// <summary>It counts apart from the shard, because a count would open the put-backs that are released.</summary>
    public override void Recount(EntityTables tables)
    {
        var counts = new EntityTables(new StateStore());
        for (StoreCursor row = tables.Scan(EntityTable.Members); row.MoveNext();)
        {
            Count(counts, row.Key, row.Value, change: 1);
        }

        ClearCounts(tables);
        AddCounts(tables, counts);
    }

    public override ulong NextDue(EntityTables tables) =>
        tables.Replacements.IsEmpty && !AwaitsTime(tables) ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        if (AwaitsTime(tables))
        {
            tables.ChangeCatalog().RewoundTime = Math.Max(1, context.Time.UnixMilliseconds);
        }

        ReplacementJobs.Step(tables, context);
    }

    private static bool AwaitsTime(EntityTables tables) => tables.Catalog is { RewoundClock: not 0, RewoundTime: 0 };
}
