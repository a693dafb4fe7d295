using System.Runtime.Serialization;
using ActorPhysics.Client;

namespace ActorPhysics.Entities;

/// <summary>An expected "no", such as a lack of funds. A handler throws it, nothing changes, and the caller gets it with the same message.</summary>
public sealed class RefusedException(string message) : RequestException(message)
{
    /// <summary>Akka.Remote needs it to carry a <c>Status.Failure</c>.</summary>
    private RefusedException(SerializationInfo info, StreamingContext context)
        : this(info.GetString(nameof(Message))!)
    {
    }

    public override bool MayHaveTakenEffect => false;

    /// <summary>Whether it is the reply of an entity or transaction, and so says nothing about what its caller has done before.</summary>
    internal bool IsReply { get; set; }

    /// <summary>Whether a filter has turned the call away, and not for anything that the handler threw.</summary>
    internal bool IsFromFilter { get; set; }

    internal RefusalKind Kind { get; init; }
}

/// <summary>The refusals that our own code acts on. The numbers are stored in <c>CallReply.failure</c>.</summary>
internal enum RefusalKind : uint
{
    Other = 0,

    /// <summary>Another entity has a unique value that the change would take.</summary>
    ValueTaken = 2,

    /// <summary>A line of an import would bring back an entity that has been erased.</summary>
    Erased = 6,
}

/// <summary>Why a call failed. The numbers are stored.</summary>
public enum EntityFailure
{
    /// <summary>The handler threw, or did not return in time.</summary>
    HandlerFailed = 0,

    /// <summary>The build that got the request does not know its entity type, its type or one of its members. It may work after a deployment.</summary>
    UnknownRequest = 1,

    /// <summary>An id, idempotency key or token is empty, too long or malformed, or the request cannot be written as JSON.</summary>
    InvalidRequest = 2,

    /// <summary>A state, message or reply is beyond its limit.</summary>
    TooLarge = 3,

    /// <summary>A state or reply would not come back from JSON as it is.</summary>
    NotStorable = 4,

    /// <summary>This build would lose or misread what another build has stored.</summary>
    IncompatibleState = 5,

    /// <summary>The idempotency key belongs to another request.</summary>
    KeyReused = 6,

    /// <summary>What follows a watch's or page's token is no longer kept. Start again without the token.</summary>
    Cliff = 7,

    /// <summary>The request has ended a node, so this build does not run it. See docs/operations/crashes.md.</summary>
    SetAside = 8,
}

/// <summary>A call to an entity failed, and changed nothing.</summary>
public sealed class EntityException(EntityFailure failure, string message, Exception? innerException = null) : RequestException(message, innerException), ISerializable
{
    /// <summary>Akka.Remote needs it to carry a <c>Status.Failure</c>.</summary>
    private EntityException(SerializationInfo info, StreamingContext context)
        : this((EntityFailure)info.GetInt32(nameof(Failure)), info.GetString(nameof(Message))!)
    {
    }

    public EntityFailure Failure { get; } = failure;

    public override bool MayHaveTakenEffect => false;

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        info.AddValue(nameof(Message), Message);
        info.AddValue(nameof(Failure), (int)Failure);
    }
}
