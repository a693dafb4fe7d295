using System.Reflection;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>A pending call as its deliverer gets it.</summary>
internal sealed class OutgoingCall
{
    private readonly Message _message;
    private readonly Type? _requestType;

    // Null unless release 0.3.0 left the request in its stored form only.
    private readonly ByteString? _rewritten;

    /// <param name="caller">Null if this build does not know the entity's type.</param>
    public OutgoingCall(EntityCall call, EntityType? caller)
    {
        _message = call.Message;
        WantsAnswer = call.AnswerToken != 0;
        _requestType = WantsAnswer ? caller?.FindHandler(_message.Name)?.Message.GenericTypeArguments.FirstOrDefault() : null;
        if (caller is not null && _message.Answer is null && JsonTrailer.Of(_message.Json.Span).Form != JsonForm.Plain)
        {
            _rewritten = TryRewrite(caller);
        }
    }

    public bool WantsAnswer { get; }

    public EffectDelivery ToDelivery(EffectDelivery pending) => pending with
    {
        Effect = pending.Effect with { Payload = (_rewritten ?? CallBodies.Of(_message)).Memory },
        MaxAnswerBytes = WantsAnswer ? ServiceAnswers.MaxReadBytes : 0,
        Request = new TypedRequest(_requestType?.ToString() ?? _message.Name, _requestType, _message.Json.Memory),
    };

    /// <summary>A service that has carried out the former body may answer 400 or 422 to another one under the same key.</summary>
    public DeliveryResult Judge(DeliveryResult result) => _rewritten is not null && result is { Outcome: DeliveryOutcome.Refused, Status: 400 or 422 }
        ? DeliveryResult.InDoubt(result.Reason) with { Status = result.Status, Answer = result.Answer }
        : result;

    private ByteString? TryRewrite(EntityType caller)
    {
        try
        {
            Type? type = _requestType ?? OnlyTypeNamed(_message.Name, caller.Class.Assembly);
            return type is null ? null : ServiceRequests.ToOrdinaryJson(ServiceRequests.Read(type, _message.Json.Memory));
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // The call is still owed, so it goes out as that release would have sent it.
            return null;
        }
    }

    private static Type? OnlyTypeNamed(string name, Assembly assembly) =>
        Array.FindAll(assembly.GetTypes(), type => type.Name == name) is [var only] ? only : null;
}
