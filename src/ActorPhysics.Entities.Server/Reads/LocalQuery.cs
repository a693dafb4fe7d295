using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>A query of the machine. The replica answers it as it does any strong read.</summary>
/// <param name="scope">Null if the query names a key.</param>
internal sealed class LocalQuery(EntityCaller caller, ShardReader shard, byte[] query, KeyRange? scope) : LocalRead<PeerAnswer>(caller)
{
    public override void Start() => shard.Query(query, scope, End);

    public override bool TryWithdraw(bool isLate)
    {
        if (isLate)
        {
            shard.Lag.Suspend();
        }

        return true;
    }

    public override void Count(bool isServed) => shard.Count(isCall: false, isServed);
}
