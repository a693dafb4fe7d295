using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Context;

/// <summary>A filter's refusal is about the caller, so it must not use up the idempotency key. A stored failure leaves the key free.</summary>
internal static class FilterRefusals
{
    /// <summary>In the field for the failure of a refusal, and in the field for the time of a failure. Neither uses that field otherwise.</summary>
    public const uint Flag = 1;

    public static bool IsOne(CallReply reply) => reply is { Kind: ReplyKind.Refused, Failure: Flag };

    /// <summary>Gives a filter's refusal the form of a failure. Any other reply stays as it is.</summary>
    public static CallReply ToStored(CallReply reply) =>
        IsOne(reply) ? new CallReply { Kind = ReplyKind.Failed, Reason = reply.Reason, Time = Flag } : reply;

    public static CallReply FromStored(CallReply reply) =>
        reply is { Kind: ReplyKind.Failed, Time: Flag } ? new CallReply { Kind = ReplyKind.Refused, Reason = reply.Reason, Failure = Flag } : reply;
}
