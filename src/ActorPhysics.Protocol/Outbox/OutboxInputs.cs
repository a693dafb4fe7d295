using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>What the dispatcher hears. Answers to what a former office asked for are kept from it.</summary>
/// <param name="Now">The host's monotonic clock.</param>
internal abstract record OutboxInput(MonotonicTime Now);

/// <summary>The replica leads, and has applied an entry of its own epoch: what is pending in its state is on the trunk, and nobody else delivers it rightly.</summary>
internal sealed record DeliveryTaken(MonotonicTime Now, OutboxState State) : OutboxInput(Now);

/// <summary>The replica does not lead any more.</summary>
internal sealed record DeliveryLost(MonotonicTime Now) : OutboxInput(Now);

/// <summary>The replica applied something that changed its outbox.</summary>
internal sealed record OutboxChanged(MonotonicTime Now, OutboxState State) : OutboxInput(Now);

/// <summary>An attempt ended.</summary>
internal sealed record DeliveryEnded(MonotonicTime Now, ulong Number, DeliveryResult Result) : OutboxInput(Now);

/// <summary>The group was told of ends, or perhaps not; the state says which.</summary>
internal sealed record EndsTold(MonotonicTime Now, OutboxState State, bool IsDone) : OutboxInput(Now);

/// <summary>The time that was asked for has come.</summary>
internal sealed record DeliveryTimeCame(MonotonicTime Now) : OutboxInput(Now);

/// <summary>What the dispatcher asks for.</summary>
internal abstract record DispatchEffect;

/// <summary>Begin an attempt; its end comes as <see cref="DeliveryEnded"/>, unless the delivery is lost meanwhile.</summary>
/// <param name="Attempt">From 1.</param>
internal sealed record BeginDelivery(OwedEffect Owed, uint Attempt) : DispatchEffect;

/// <summary>Propose the order to the group; the answer comes as <see cref="EndsTold"/>.</summary>
internal sealed record TellEnds(OutboxOrder Order) : DispatchEffect;

/// <summary>Bring <see cref="DeliveryTimeCame"/> then; replaces what was asked before.</summary>
internal sealed record WakeForDelivery(MonotonicTime Due) : DispatchEffect;
