using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>Lets an operator pause, resume or retry what one entity owes. See docs/design/processes.md.</summary>
internal sealed class SteeringFeature : Feature
{
    // It decides replicated state, so it cannot change. Further lanes are attempted when their own pauses end.
    private const int MaxLanesRetried = 256;

    public override Table[] Tables => [Table.BesideState(EntityTable.Pauses, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.Nothing)];

    public static bool IsPaused(EntityTables tables, ReadOnlySpan<byte> entity) => tables.Store.TryGet(KeyOf(entity), out _);

    /// <param name="entity">A key, or the beginning of keys.</param>
    public static byte[] KeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.Pauses, .. entity];

    /// <summary>The work of an erased entity holds its data, so it must not wait for an operator.</summary>
    public override void OnErase(in EntityWrite write, ErasureRow rest) => Resume(write);

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        switch (outcome.Steering)
        {
            case Steering.Pause:
                write.Tables.Store.Put(KeyOf(write.Entity), []);
                break;
            case Steering.Resume:
                Resume(write);
                break;
            case Steering.Retry:
                RetryNow(write.Tables, write.Entity);
                break;
            case Steering.Confirm:
                SkippedPeriods.Confirm(write);
                break;
        }
    }

    private static void Resume(in EntityWrite write)
    {
        if (IsPaused(write.Tables, write.Entity))
        {
            write.Tables.Store.Delete(KeyOf(write.Entity));
            RetryNow(write.Tables, write.Entity);
        }
    }

    public static void RetryNow(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        byte[] prefix = EntityKeys.Owned(EntityTable.Lanes, entity, []);
        List<byte[]> keys = [];
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); keys.Count < MaxLanesRetried && row.MoveNext();)
        {
            keys.Add(row.Key.ToArray());
        }

        foreach (byte[] key in keys)
        {
            if (tables.Lanes.Find(key) is { State: LaneState.Waiting } lane)
            {
                tables.Lanes.Retry(key, lane, time: 0);
            }
        }
    }
}
