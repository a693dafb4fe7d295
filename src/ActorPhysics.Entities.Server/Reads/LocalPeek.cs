using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>A query that the replica answers by itself. See <see cref="ReplicaPeeks"/>.</summary>
internal sealed class LocalPeek(EntityCaller caller, ShardReader shard, EntityRequest query) : LocalRead<byte[]>(caller)
{
    public override void Start() => shard.Peek(query, End);

    public override bool TryWithdraw(bool isLate)
    {
        if (isLate)
        {
            shard.Lag.Suspend();
        }

        return true;
    }

    public override void Count(bool isServed)
    {
        // The metric counts only linearizable reads.
    }
}
