using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// The messages, calls and questions that entities have sent, and the timers that are due. They are delivered even if their entity is deleted or
/// erased. See docs/design/scheduler.md.
/// </summary>
internal sealed class OwedWorkFeature : Feature
{
    public override Table[] Tables =>
    [
        Table.OfShard(EntityTable.Queues),
        Staying(EntityTable.Lanes, Remains.Data),
        Staying(EntityTable.Followers, Remains.Data),
        Staying(EntityTable.Gathers, Remains.Data),
        Staying(EntityTable.NamedCalls, Remains.RowsWithoutData),
        Staying(EntityTable.Deadlines, Remains.RowsWithoutData).ByTime(),
        Staying(EntityTable.QueueIndex, Remains.RowsWithoutData) with { EntityAt = static _ => OwedKeys.RankedBytes },
        Staying(EntityTable.DeadLetters, Remains.Data) with { EntityAt = static _ => 1 + EffectIds.Bytes },
    ];

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        for (int i = 0; ids is not null && i < outcome.Sends.Count; i++)
        {
            Sends.Add(write.Tables, write.Context, write.Key, write.Row, outcome.Sends[i], ids);
        }
    }

    public override void Recount(EntityTables tables) => tables.Queues.Recount();

    public override ulong NextDue(EntityTables tables) => tables.Deadlines.Earliest;

    public override void Step(EntityTables tables, in ApplyContext context) => Sends.EndOverdueCalls(tables, context, TimersFeature.DuePerStep);

    private static Table Staying(EntityTable id, Remains remains) => Table.BesideState(id, afterDeletion: remains, afterErasure: remains);
}
