using Akka.Actor;

namespace ActorPhysics.Akka.Configuration;

/// <summary>An extension that sets <see cref="HostedNode.HasSystem"/>. Akka.Hosting has no other hook for the creation of its system.</summary>
internal sealed class SystemMark : ExtensionIdProvider<SystemMark>, IExtension
{
    public override SystemMark CreateExtension(ExtendedActorSystem system)
    {
        HostedNode.Of(system)?.HasSystem = true;
        return this;
    }
}
