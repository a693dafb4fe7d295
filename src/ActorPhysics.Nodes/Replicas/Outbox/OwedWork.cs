using System.Collections.Immutable;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>All that a group owes, as an operator sees it: its outbox, and the store of an <see cref="IOwingMachine"/>.</summary>
internal static class OwedWork
{
    /// <summary>If the store cannot be read, these are the queues of the outbox alone. A failing disk stops the replica.</summary>
    public static ImmutableArray<QueueStatus> ReadQueues(ReplicaActor replica, LogTime now) =>
        (HasLostStore(replica) ? null : replica.ReadState<ImmutableArray<QueueStatus>?>(state => ReadQueues(state, now)))
        ?? replica.Outbox.Paused.Describe(replica.Outbox.ReadQueues());

    /// <summary>Null if the store cannot be read. A failing disk stops the replica.</summary>
    public static OutboxPage? ReadPage(ReplicaActor replica, int most, LogTime now) =>
        HasLostStore(replica) ? null : replica.ReadState(state => ReadPage(state, most, now));

    public static ImmutableArray<QueueStatus> ReadQueues(ReplicatedState state, LogTime now)
    {
        IOwingMachine? store = StoreOf(state);
        return store is null && state.Outbox.IsUnused
            ? []
            : state.Outbox.Paused.Describe(state.Outbox.ReadQueues().Concat(store?.ReadQueues(now) ?? []));
    }

    /// <param name="most">The most pending items, and dead letters, to list.</param>
    public static OutboxPage ReadPage(ReplicatedState state, int most, LogTime now)
    {
        OutboxPage page = OutboxPage.Of(state.Outbox, most) with { HasNoEffects = !state.Queues.CanHaveEffects };
        if (StoreOf(state) is not { } store)
        {
            return page;
        }

        IReadOnlyList<QueueStatus> queues = store.ReadQueues(now);

        // Items of a store have no numbers. Timers that are not due yet are not pending, so no queue is read past its count.
        IEnumerable<OwedEffect> pending = queues
            .SelectMany(queue => store.ReadPending(queue.Name).Take((int)Math.Min(most, queue.Pending)))
            .OrderBy(effect => effect.EmittedAt)
            .Select(effect => new OwedEffect(Number: 0, effect, effect.Id.Origin));
        return page with
        {
            PendingCount = page.PendingCount + queues.Sum(queue => queue.Pending),
            DeadCount = page.DeadCount + queues.Sum(queue => queue.Dead),
            Pending = [.. page.Pending.Concat(pending).Take(most)],
            Dead = [.. page.Dead.Concat(store.ReadDead()).Take(most)],
            Queues = page.Paused.Describe(page.Queues.Concat(queues)),
        };
    }

    /// <summary>Whether the replica keeps its work in a store that can be read.</summary>
    public static bool HasStore(ReplicaActor replica) =>
        StoreOf(replica.Engine.State) is not null && !HasLostStore(replica);

    private static bool HasLostStore(ReplicaActor replica) =>
        (replica.IsStopped || replica.IsStateBroken) && StoreOf(replica.Engine.State) is not null;

    private static IOwingMachine? StoreOf(ReplicatedState state) => state.IsLogOnly ? null : state.Machine as IOwingMachine;
}
