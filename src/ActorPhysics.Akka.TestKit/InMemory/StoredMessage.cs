using ActorPhysics.Akka.Messages;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>A serialized event or snapshot. Its writer may use its buffers again once it is stored.</summary>
internal sealed class StoredMessage(object message)
{
    private readonly string _manifest = PhysicsSerializer.ManifestOf(message);
    private readonly byte[] _bytes = PhysicsSerializer.Serialize(message);

    public object Read() => PhysicsSerializer.Deserialize(_bytes, _manifest);
}
