using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins;

/// <summary>
/// Akka loads a snapshot before the journal fences, so the earlier writer may save a newer one and delete its events in between.
/// The snapshot store notes here which snapshots each recovering actor would have preferred to its offer. Thread-safe.
/// </summary>
internal sealed class SnapshotLoads
{
    private readonly ConditionalWeakTable<IActorRef, SnapshotSelectionCriteria> _newer = [];

    public void Note(IActorRef actor, SnapshotSelectionCriteria asked, long offered) => _newer.AddOrUpdate(
        actor, new SnapshotSelectionCriteria(asked.MaxSequenceNr, asked.MaxTimeStamp, Math.Max(asked.MinSequenceNr, offered + 1), asked.MinTimestamp));

    /// <summary>Null if the actor has not just asked our snapshot store.</summary>
    public SnapshotSelectionCriteria? Take(IActorRef actor) => _newer.Remove(actor, out SnapshotSelectionCriteria? newer) ? newer : null;
}
