using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>A machine that keeps what it owes in its own store. Operators see that work as a part of the group's outbox.</summary>
internal interface IOwingMachine
{
    /// <summary>It changes when the leader may have new work to deliver. It is no replicated state.</summary>
    long OwedRevision { get; }

    /// <summary>Null if this version of the machine still uses the group's outbox.</summary>
    IStoredQueues? QueuesAt(int machineVersion);

    /// <summary>Whether <see cref="ImportMarks.Hold"/> outlasts an order to pause all queues.</summary>
    bool KeepsImportHoldAt(int machineVersion);

    /// <summary>The queues that hold pending items or dead letters. It takes little time, however much is owed.</summary>
    /// <param name="now">A timer that is due by then counts as pending.</param>
    IReadOnlyList<QueueStatus> ReadQueues(LogTime now);

    /// <summary>Reads as the caller enumerates, so the machine must not change meanwhile. The payloads are left out.</summary>
    IEnumerable<OutboundEffect> ReadPending(string queue);

    /// <inheritdoc cref="ReadPending"/>
    IEnumerable<DeadEffect> ReadDead();

    /// <summary>The put-backs that are not released, and a page of the items that wait.</summary>
    /// <param name="from">Empty for the first page; null for no items.</param>
    WaitingPage ReadWaiting(HoldRules rules, ByteString? from);

    /// <summary>Requeues or drops dead letters. It looks at a bounded number of them, unless the filter names ids.</summary>
    /// <param name="after">Null at first, then the <see cref="DeadLetterChange.ContinueAfter"/> of the call before.</param>
    DeadLetterChange ChangeDead(
        DeadLetterFilter filter, DeadLetterAction action, EffectId? after, LogTime now, int machineVersion);
}
