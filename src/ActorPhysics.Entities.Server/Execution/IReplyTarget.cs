using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Takes the end of a call that is no request of its own. Used on the replica's loop.</summary>
internal interface IReplyTarget
{
    void OnReply(PendingCall call, CallReply reply);

    void OnFailure(PeerAnswer failure);
}
