using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Erasures;

/// <summary>Has every feature erase an entity. What exceeds one step goes at the leader's time entries. See docs/design/erasure.md.</summary>
internal sealed class ErasuresFeature : Feature
{
    /// <summary>Of each feature. It decides replicated state, so it cannot change.</summary>
    public const int RowsPerStep = 2048;

    public override Table[] Tables =>
    [
        Table.OfShard(EntityTable.MovingErasures),
        Table.BesideState(EntityTable.Erasures, afterDeletion: Remains.Nothing, afterErasure: Remains.Nothing).ByTime(),
        Table.BesideState(EntityTable.Tombstones, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData),
    ];

    /// <summary>Call before the outcome stores anything.</summary>
    public static void Begin(in EntityWrite write, Outcome outcome)
    {
        write.Tables.ErasureListener?.Invoke(ByteString.CopyFrom(write.Entity));
        Tombstones.NoteRemoval(write.Tables, write.Context);
        if (write.Context.MachineVersion >= EntityVersions.Release05)
        {
            Tombstones.Add(write, outcome);
        }

        var rest = new ErasureRow { CancelsCalls = outcome.CancelsCalls };
        foreach (Feature feature in All)
        {
            feature.OnErase(write, rest);
        }

        byte[] key = EntityKeys.Timed(EntityTable.Erasures, write.Tables.Tick(write.Context.Time), write.Entity);
        Continue(new ErasureStep(write.Tables, write.Context, key, rest));
    }

    /// <summary>An export so tells a new entity's state from that of the erased one.</summary>
    public override void AfterCommit(in EntityWrite write, ByteString before)
    {
        if (before.IsEmpty && !write.Row.State.IsEmpty)
        {
            write.Row.LastErasure = Tombstones.ClockOf(write.Tables, write.Entity);
        }
    }

    public override bool IsRemoving(EntityTables tables, ulong clock) => tables.Erasures.Earliest <= clock;

    public override void OnMerge(EntityTables tables, Catalog arriving)
    {
        Catalog own = tables.ChangeCatalog();
        // It changes even if the tombstones that arrive are older, so that a restore looks at them.
        own.LastErasure = arriving.LastErasure == 0 ? own.LastErasure : tables.Tick(default);
        own.RemovedAt = Math.Max(own.RemovedAt, arriving.RemovedAt);
    }

    public override ulong NextDue(EntityTables tables) => tables.Erasures.IsEmpty ? Never : AtOnce;

    public override void Step(EntityTables tables, in ApplyContext context)
    {
        if (tables.Erasures.TakeFirst() is ({ } key, { } rest))
        {
            Continue(new ErasureStep(tables, context, key, ErasureRow.Parser.ParseFrom(rest)));
        }
    }

    private static void Continue(in ErasureStep step)
    {
        bool hasMore = false;
        foreach (Feature feature in All)
        {
            hasMore |= feature.ContinueErasure(step);
        }

        if (hasMore)
        {
            step.Tables.Erasures.Add(step.Key, EntityRequests.Encode(step.Rest));
        }
    }
}
