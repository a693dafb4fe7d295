namespace ActorPhysics.Client.Streams;

/// <summary>The start of a reader's pass. Another reader of these shards can use it, and need not ask them.</summary>
/// <param name="Clocks">In the order of their ranges.</param>
/// <param name="History">What the reader has confirmed of these shards.</param>
internal sealed record PassStart(ShardReply[] Clocks, FeedHistory History);
