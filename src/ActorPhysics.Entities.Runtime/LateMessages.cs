using ActorPhysics.Entities.Machine;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Keeps a message from before an erasure from bringing the entity back. See docs/design/erasure.md.</summary>
internal static class LateMessages
{
    /// <summary>Whether the erased entity owed the message to itself, as it does an answer.</summary>
    public static bool IsOwn(EntityCall call, Tombstone? erasure) =>
        call.Queued is { Number: not 0 } queued && (queued.AfterErasure != 0 || queued.Number < erasure?.Clock);

    /// <summary>The outcome of an own message that no handler gets; null if one does.</summary>
    /// <exception cref="RefusedException">It tells of a failure, which so becomes a dead letter.</exception>
    public static Outcome? WithoutHandler(EntityCall call)
    {
        if (call.Queued.AfterErasure < ErasedWork.Unanswered)
        {
            return null;
        }

        return call.Message.Parts.Append(call.Message).Any(each => each.Answer is { HasBody: false, IsCancelled: false })
            ? throw new RefusedException("A request of the erased entity has failed.")
            : new Outcome { Reply = new CallReply { IsErased = true } };
    }

    /// <summary>All that counts of a handler that got an own message.</summary>
    public static Outcome OnlySendsOf(Outcome outcome) => new()
    {
        Reply = new CallReply { IsErased = true },
        Sends = { outcome.Sends.Select(send => new Send(send) { AfterErasure = ErasedWork.Unanswered }) },
    };

    /// <summary>Another entity's message may be a payment, so it stays with its sender as a dead letter.</summary>
    /// <param name="outcome">Of a handler that has found no entity.</param>
    /// <exception cref="RefusedException">The message was sent before the erasure, and its handler stores something.</exception>
    public static void RequireNoReturn(EntityCall call, Tombstone erasure, Outcome outcome, ulong nowMs)
    {
        // An erasure under a clock that was far ahead says nothing about the messages after its correction.
        bool isEarlier = call.Queued is { Number: 0 } queued && queued.Since < erasure.Time && erasure.Time <= nowMs + (2 * ClockSkew.MaxMs);
        if (isEarlier && !outcome.Erases && (outcome.HasState || outcome.Events.Count > 0))
        {
            throw new RefusedException("The entity was erased after this message was sent, and the message would bring it back.");
        }
    }
}
