namespace ActorPhysics.Protocol.Outbox;

/// <summary>What became of the dead letters that a filter chose.</summary>
/// <param name="InDoubt">Those that need a forced requeue, because they could take effect twice or after later work.</param>
public readonly record struct RequeueResult(long Requeued, long InDoubt);
