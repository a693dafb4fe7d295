namespace ActorPhysics.Protocol.Outbox;

/// <summary>What became of the dead letters that a filter chose.</summary>
/// <param name="InDoubt">Messages to entities that stay dead, because they may have taken effect and their receipts may have expired.</param>
public readonly record struct RequeueResult(long Requeued, long InDoubt);
