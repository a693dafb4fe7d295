using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>Has every feature erase an entity. What exceeds one step goes at the leader's time entries. See docs/design/events.md.</summary>
internal sealed class ErasuresFeature : Feature
{
    /// <summary>Of each feature. It decides replicated state, so it cannot change.</summary>
    public const int RowsPerStep = 2048;

    public override Table[] Tables =>
        [Table.BesideState(EntityTable.Erasures, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing).ByTime()];

    /// <summary>Call before the outcome stores anything.</summary>
    public static void Begin(in EntityWrite write)
    {
        var rest = new ErasureRow();
        foreach (Feature feature in All)
        {
            feature.OnErase(write, rest);
        }

        Continue(write.Tables, EntityKeys.Timed(EntityTable.Erasures, write.Tables.Tick(write.Context.Time), write.Entity), rest);
    }

    public override ulong NextDue(EntityTables tables) => tables.Erasures.IsEmpty ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        if (tables.Erasures.TakeFirst() is ({ } key, { } rest))
        {
            Continue(tables, key, ErasureRow.Parser.ParseFrom(rest));
        }
    }

    private static void Continue(EntityTables tables, byte[] key, ErasureRow rest)
    {
        bool hasMore = false;
        foreach (Feature feature in All)
        {
            hasMore |= feature.ContinueErasure(tables, EntityKeys.EntityOf(key), rest, EntityKeys.TimeOf(key));
        }

        if (hasMore)
        {
            tables.Erasures.Add(key, EntityRequests.Encode(rest));
        }
    }
}
