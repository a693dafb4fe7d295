using System.Runtime.Serialization;
using ActorPhysics.Client;

namespace ActorPhysics.Akka.Machines;

/// <summary>Akka.Remote drops the cause of a failure unless it has a serialization constructor.</summary>
internal sealed class RemoteRequestException(string message, bool mayHaveTakenEffect)
    : RequestException(message), ISerializable
{
    private RemoteRequestException(SerializationInfo info, StreamingContext context)
        : this(info.GetString(nameof(Message))!, info.GetInt32(nameof(MayHaveTakenEffect)) != 0)
    {
    }

    public override bool MayHaveTakenEffect => mayHaveTakenEffect;

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        info.AddValue(nameof(Message), Message);
        info.AddValue(nameof(MayHaveTakenEffect), mayHaveTakenEffect ? 1 : 0);
    }
}
