using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>Translates between stored outcomes and what handlers and callers see.</summary>
internal static class Outcomes
{
    private const int LongestReason = 2000;

    public static CallReply KeyReused => ReplyOf(new EntityException(EntityFailure.KeyReused, "The idempotency key was used for another request."));

    public static bool HasEffect(this Outcome outcome) => outcome.ChangeCase != Outcome.ChangeOneofCase.None || outcome.Timers.Count + outcome.Sends.Count > 0;

    public static ByteString StateAfter(this Outcome outcome, ByteString before) => outcome.ChangeCase == Outcome.ChangeOneofCase.None ? before : outcome.State;

    /// <summary>For a shard that may not have version 3 yet. It would refuse the outcome for the sake of a field that only a repair needs.</summary>
    public static void DropSetTimes(this Outcome outcome)
    {
        for (int i = 0; i < outcome.Timers.Count; i++)
        {
            outcome.Timers[i].SetAt = 0;
        }
    }

    public static CallReply ReplyOf(Exception fault)
    {
        string reason = fault is RefusedException or EntityException ? fault.Message : $"{fault.GetType().Name}: {fault.Message}";
        return new CallReply
        {
            Kind = fault is RefusedException ? ReplyKind.Refused : ReplyKind.Failed,
            Failure = (uint)((fault as EntityException)?.Failure ?? EntityFailure.HandlerFailed),
            Reason = reason[..Math.Min(reason.Length, LongestReason)],
        };
    }

    /// <summary>Returns the reply's value, or throws what the handler threw.</summary>
    /// <param name="codec">Null if there is no value.</param>
    public static object? Unwrap(this CallReply reply, ValueCodec? codec)
    {
        if (reply.Kind != ReplyKind.Done)
        {
            throw reply.Kind == ReplyKind.Refused
                ? new RefusedException(reply.Reason) { IsReply = true }
                : new EntityException((EntityFailure)reply.Failure, reply.Reason);
        }

        try
        {
            return codec?.Decode(reply.Json.Span);
        }
        catch (EntityException unreadable)
        {
            throw new UnreadableReplyException(unreadable);
        }
    }

    internal sealed class UnreadableReplyException(Exception cause) : RequestException($"The call took effect. {cause.Message}", cause)
    {
        public override bool MayHaveTakenEffect => true;
    }
}
