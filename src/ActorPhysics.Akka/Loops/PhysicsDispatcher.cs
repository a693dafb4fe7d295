namespace ActorPhysics.Akka.Loops;

/// <summary>The node's own thread; see <see cref="NodeThreads"/>.</summary>
internal static class PhysicsDispatcher
{
    /// <summary>Its path in the configuration, as akka-reference.conf defines it.</summary>
    public const string Id = "actorphysics.dispatcher";
}
