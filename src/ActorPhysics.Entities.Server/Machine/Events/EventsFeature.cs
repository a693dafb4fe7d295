using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Events;

/// <summary>The entities' events. They outlast a deletion, and an erasure leaves a mark in their place.</summary>
internal sealed class EventsFeature : Feature
{
    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.Histories, afterDeletion: Remains.Data, afterErasure: Remains.RowsWithoutData),
        Table.BesideState(EntityTable.EventFeed, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData) with
        {
            EntityAt = static _ => EventRows.FeedHeadBytes,
        },
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest) =>
        (rest.NextEvent, rest.LastEvent) = EventRows.MarkErased(write.Tables, write.Context, write.Entity);

    public override bool ContinueErasure(in ErasureStep step)
    {
        ErasureRow rest = step.Rest;
        long first = rest.NextEvent;
        rest.NextEvent = Math.Min(first + ErasuresFeature.RowsPerStep, rest.LastEvent + 1);
        EventRows.Remove(step, first, last: rest.NextEvent - 1);
        return rest.NextEvent <= rest.LastEvent;
    }

    public override void OnOutcome(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        if (outcome.Events.Count > 0)
        {
            EventRows.Add(write.Tables, write.Context, write.Entity, outcome.Events);
        }
    }
}
