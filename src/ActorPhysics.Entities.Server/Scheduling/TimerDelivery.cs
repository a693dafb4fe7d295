using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Hands a due timer straight to its entity, in the shard whose scheduler has found it.</summary>
internal sealed class TimerDelivery : IReplyTarget
{
    private readonly TaskCompletionSource<CallReply?> _reply = new();

    /// <returns>Null if the shard could not take the timer, for example because its leader has changed.</returns>
    public static Task<CallReply?> SendAsync(EntityShard shard, EntityCall timer, TimeSpan timeout)
    {
        var delivery = new TimerDelivery();
        shard.Deliver(timer, timeout, delivery);
        return delivery._reply.Task;
    }

    void IReplyTarget.OnReply(PendingCall call, CallReply reply) => _reply.SetResult(reply);

    void IReplyTarget.OnFailure(PeerAnswer failure) => _reply.SetResult(null);
}
