using ActorPhysics.Client.Requests;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Connections;

/// <summary>A connection over a transport that needs no handshake and may drop a message without notice: Akka.Remote, or the simulated network.</summary>
internal abstract class MessageConnection(ClientCore core, NodeLink link) : NodeConnection(core, link)
{
    public override bool IsLossy => true;

    /// <summary>Handles a response of the node. Call without the gate.</summary>
    public void Receive(in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        PendingRequest? completed;
        lock (Core.Gate)
        {
            (LastHeard, Link.IsSuspect) = (Core.Now, false);
            completed = Core.Responses.Take(this, response, proof);
            Core.FollowHints();
        }

        completed?.Complete();
    }
}
