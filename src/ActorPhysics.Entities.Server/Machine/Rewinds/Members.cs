using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>
/// The rows of the entities that imports have frozen. A row stays for good, because a message of the undone history may
/// arrive at any time. Invariant: a frozen entity changes only by its replacement.
/// </summary>
internal static class Members
{
    public static MemberRow? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Catalog.HasMembers ? tables.Find(KeyOf(entity), MemberRow.Parser) : null;

    public static bool IsFrozen(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Catalog.Frozen > 0 && Find(tables, entity) is { FrozenAt: not 0 };

    /// <summary>The id of the entity's last put-back; 0 if it has had none.</summary>
    public static ulong PutBackOf(EntityTables tables, ReadOnlySpan<byte> entity) =>
        Find(tables, entity)?.Replacement?.Id ?? 0;

    /// <summary>That put-back, unless it is released.</summary>
    public static OpenRewind? FindOpen(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Catalog.OpenPutBacks.Count == 0 ? null : OpenPutBacks.Find(tables, PutBackOf(tables, entity));

    /// <summary>Whether the commit may take effect. Its handlers may have run before the entity was frozen.</summary>
    public static bool Admits(EntityTables tables, ReadOnlySpan<byte> entity, Commit commit)
    {
        MemberRow? row = Find(tables, entity);
        if (commit.Outcomes is [{ Replaces: { } replacement }])
        {
            return row is not null && AwaitsReplacement(row, replacement.Id);
        }

        if (row is null)
        {
            return true;
        }

        return row.FrozenAt != 0
            ? commit.Outcomes.All(
                static each => !each.HasEffect() && each.Origin is null or { Receipt.IsEmpty: true, TimerToken: 0 })
            : commit.ExpectedPutBack == (row.Replacement?.Id ?? 0) || !commit.Outcomes.Any(HandlesMessage);
    }

    public static bool AwaitsReplacement(MemberRow row, ulong import) =>
        row.Holder == import && row.FrozenAt != 0 && row.Replacement?.Id != import;

    /// <summary>
    /// Whether the key of the table of sweeps is left over from a receipt that a replacement has removed.
    /// </summary>
    public static bool IsStaleSweep(EntityTables tables, ReadOnlySpan<byte> sweep) =>
        Find(tables, EntityKeys.EntityOf(sweep)) is { ReplacedAt: not 0 } row && EntityKeys.NameOf(sweep) is var name
        && !OwnedRows.OutlastsPutBack(name)
        && EntityKeys.TimeOf(sweep) <= row.ReplacedAt + AutomaticReceipts.LifetimeOf(name, EntityVersions.Release07);

    public static void Save(EntityTables tables, ReadOnlySpan<byte> entity, MemberRow row)
    {
        Remove(tables, entity);
        tables.ChangeCatalog().HasMembers = true;
        tables.Put(KeyOf(entity), row);
        OpenPutBacks.Count(tables, row, change: 1);
    }

    public static void Remove(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        if (Find(tables, entity) is { } former)
        {
            tables.Store.Delete(KeyOf(entity));
            OpenPutBacks.Count(tables, former, change: -1);
        }
    }

    private static bool HandlesMessage(Outcome outcome) =>
        outcome.Origin is { Caller: 0, Receipt.Span: [(byte)'m', ..] };

    private static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.Members, .. entity];
}
