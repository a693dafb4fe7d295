using ActorPhysics.Actors.Ports;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Takes the end of a call that is no request of its own. Used on the replica's loop.</summary>
internal interface IReplyTarget
{
    void OnReply(PendingCall call, CallReply reply);

    void OnFailure(PeerAnswer failure);
}
