namespace ActorPhysics.Akka.Loops;

/// <summary>The one thread on which a system's node, replicas and config actor run.</summary>
internal static class PhysicsDispatcher
{
    /// <summary>Its path in the configuration, as akka-reference.conf defines it.</summary>
    public const string Id = "actorphysics.dispatcher";
}
