using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// What a replica's persistent actor persists. Every event says which incarnation of the replica wrote it: of two that believe to be the replica, the journal
/// takes the events of one only, and the other sees whose they are.
/// </summary>
/// <param name="Incarnation">Counts the recoveries of the replica; from 1.</param>
internal abstract record ReplicaEvent(ulong Incarnation) : Messages.IPhysicsMessage;

/// <summary>The fence: persisted before an incarnation says or writes anything else. From here on no former one can persist.</summary>
/// <param name="Owner">The address of the actor system, for people.</param>
internal sealed record IncarnationBegan(ulong Incarnation, string Owner) : ReplicaEvent(Incarnation);

/// <summary>Records of the replica's history, appended together.</summary>
internal sealed record RecordsAppended(ulong Incarnation, JournalSequence First, IReadOnlyList<JournalRecord> Records) : ReplicaEvent(Incarnation)
{
    public JournalSequence Last => new(First.Value + (ulong)Records.Count - 1);
}

/// <summary>
/// The records through a sequence are given up, under the trim certificate that the stepper proved. The messages that held them are deleted once this is
/// durable; the latest guarded record goes on living here.
/// </summary>
/// <param name="GuardedAt">Where the latest guarded record stood; <see cref="JournalSequence.Zero"/> for none.</param>
/// <param name="VoidThrough">
/// Messages through this number count no more, and may be deleted. If there is one all the same, a former incarnation has written it since, in vain.
/// </param>
internal sealed record RecordsDiscarded(ulong Incarnation, JournalSequence Through, JournalSequence GuardedAt,
    ReadOnlyMemory<byte> Guarded, long VoidThrough) : ReplicaEvent(Incarnation);
