using ActorPhysics.Core.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>
/// The put-backs of a shard that are not released. They lie in its catalog, so a release touches no entity.
/// </summary>
internal static class OpenPutBacks
{
    public static OpenRewind? Find(EntityTables tables, ulong id) =>
        tables.Catalog.OpenPutBacks.FirstOrDefault(each => each.Id == id);

    public static void Open(EntityTables tables, Replacement replacement, ulong lostTo)
    {
        if (Find(tables, replacement.Id) is null)
        {
            tables.ChangeCatalog().OpenPutBacks.Add(
                new OpenRewind { Id = replacement.Id, LostFrom = replacement.AsOf, LostTo = lostTo });
        }
    }

    /// <param name="change">1 or -1.</param>
    public static void Count(EntityTables tables, MemberRow member, int change)
    {
        Catalog catalog = tables.ChangeCatalog();
        if (member.FrozenAt != 0)
        {
            catalog.Frozen += change;
        }
        else if (member.Replacement is { } replacement)
        {
            Find(tables, replacement.Id)?.Entities += change;
        }
    }

    public static void Release(EntityTables tables, ReleaseControl release)
    {
        foreach (OpenRewind open in tables.Catalog.OpenPutBacks.Where(each => release.Covers(each.Id)).ToArray())
        {
            Catalog catalog = tables.ChangeCatalog();
            if (!release.Order.HasQueue)
            {
                catalog.OpenPutBacks.Remove(open);
            }
            else if (!open.Released.Contains(release.Order.Queue) && open.Released.Count < SetPaused.MaxNames)
            {
                open.Released.Add(release.Order.Queue);
            }

            tables.Lanes.NoteRelease();
        }
    }

    /// <summary>What is not released in either shard is not released afterwards.</summary>
    public static void Join(Catalog own, Catalog arriving)
    {
        foreach (OpenRewind other in arriving.OpenPutBacks)
        {
            if (own.OpenPutBacks.FirstOrDefault(each => each.Id == other.Id) is not { } open)
            {
                own.OpenPutBacks.Add(new OpenRewind(other) { Entities = 0 });
                continue;
            }

            foreach (string queue in open.Released.Except(other.Released, StringComparer.Ordinal).ToArray())
            {
                open.Released.Remove(queue);
            }
        }
    }
}
