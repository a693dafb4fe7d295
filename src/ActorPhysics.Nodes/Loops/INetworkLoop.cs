using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Loops;

/// <summary>The loop on which a host takes its messages: that of the sockets, or the node's Akka actor. Its work does not pause the group loops.</summary>
internal interface INetworkLoop : IEventLoop, ILoopFaultListener
{
    /// <summary>Flushes it once, when the work under way has ended.</summary>
    void FlushLater(IFlushable flushable);

    /// <summary>Logs what the work throws. On any thread.</summary>
    void RunGuarded(ILoopWork work);
}
