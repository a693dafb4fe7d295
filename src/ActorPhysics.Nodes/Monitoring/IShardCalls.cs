using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>How the calls of one shard of entities get on at this moment. Each method reads a bounded number of rows. Used on the loop.</summary>
internal interface IShardCalls
{
    /// <summary>Oldest first.</summary>
    /// <param name="owner">An entity's key; empty for all.</param>
    IReadOnlyList<ListedAttempt> ListRunning(string owner, int most);

    /// <summary>
    /// Since when a call of the queue has failed or has lacked a slot; null if none does. A call that runs does not count, nor does one that waits
    /// behind another or for its key's limit.
    /// </summary>
    LogTime? FindDelay(QueueStatus queue);
}
