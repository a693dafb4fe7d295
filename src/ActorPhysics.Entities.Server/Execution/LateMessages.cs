using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Keeps a message from before an erasure or a deletion from bringing the entity back. See docs/design/erasure.md.</summary>
internal static class LateMessages
{
    /// <summary>A job has seen its receiver exist. If that is erased now, the message is the earlier one, whatever the clocks say.</summary>
    public const ulong SinceOfJob = 0;

    // For so long after a restore, and until its release, a message may repeat one of the lost history.
    private const ulong CatchUpMs = 7 * 24 * 3_600_000;

    /// <summary>Whether the erased entity owed the message to itself, as it does an answer.</summary>
    public static bool IsOwn(EntityCall call, Tombstone? erasure) =>
        call.Queued is { Number: not 0 } queued && (queued.AfterErasure != 0 || queued.Number < erasure?.Clock);

    /// <summary>Whether an own message is of the time to which its entity was put back.</summary>
    public static bool CountsAgain(EntityCall call, EntityMarks marks) => marks.IsPutBack && call.Queued.AfterErasure < ErasedAnswers.Unanswered;

    /// <summary>A handler that finds no entity would drop or refund what the former cluster has booked.</summary>
    /// <exception cref="EntityException">The message must wait.</exception>
    public static void RequireSettled(EntityCall call, EntityMarks marks)
    {
        if (marks.IsUnsettled && call.Queued is { AfterErasure: < ErasedAnswers.Unanswered }
            && (call.Queued.Number == 0 || IsOwn(call, marks.Erasure)))
        {
            throw new EntityException(
                EntityFailure.SetAside, "A restore has erased the entity. This waits until you put it back, or drop its dead letter in '$erasures'.");
        }
    }

    /// <summary>The outcome of an own message that no handler gets; null if one does.</summary>
    /// <exception cref="RefusedException">It tells of a failure, which so becomes a dead letter.</exception>
    public static Outcome? WithoutHandler(EntityCall call)
    {
        if (call.Message.Name is StepSignal.Next or StepSignal.Started)
        {
            return new Outcome { Reply = new CallReply { IsErased = true } };
        }

        if (call.Queued.AfterErasure < ErasedAnswers.Unanswered)
        {
            return null;
        }

        return TellsOfFailure(call.Message)
            ? throw new RefusedException("A request of the erased entity has failed.")
            : new Outcome { Reply = new CallReply { IsErased = true } };
    }

    /// <summary>
    /// Whether the call would start an erased child again. A restore has brought its tombstone, but not the receipt of its start. That is no
    /// refusal, because the child may have done its work.
    /// </summary>
    public static bool RestartsErasedChild(EntityCall call, EntityMarks marks, ulong nowMs) =>
        marks.Erasure is not null && call is { Message.Name: StepSignal.Start, Queued: not null }
        && (!StepSignal.In(call.Message).HasGivenId || MayPrecedeRestore(call, marks, nowMs));

    /// <summary>All that counts of a handler that got an own message. A refusal leaves a dead letter, and the sends still go out.</summary>
    /// <param name="outlasts">Whether the type of the message or request has <see cref="OutlastsErasureAttribute"/>.</param>
    public static Outcome OnlySendsOf(EntityCall call, Tombstone? erasure, Outcome outcome, bool outlasts) => new()
    {
        Reply = MayBeMissed(call, erasure, outcome, outlasts)
            ? new CallReply { Kind = ReplyKind.Refused, Reason = "It is from before an erasure, so its effect on the state was not kept." }
            : new CallReply { IsErased = true },
        Sends = { outcome.Sends.Select(send => new Send(send) { AfterErasure = ErasedAnswers.Unanswered }) },
    };

    /// <summary>Another entity's message may be a payment, so it stays with its sender as a dead letter.</summary>
    /// <param name="exists">Whether the handler has found an entity.</param>
    /// <exception cref="RefusedException">The message was sent before the erasure, and its handler stores something.</exception>
    public static void RequireNoReturn(EntityCall call, EntityMarks marks, bool exists, Outcome outcome, ulong nowMs)
    {
        if (marks.Erasure is not { } erasure || call.Queued is not { Number: 0 } queued || outcome.Erases
            || !Stores(outcome))
        {
            return;
        }

        // A job's message is the same for all receivers, so it brings nothing personal into a kept state.
        if (exists && (erasure.Effects?.KeepsState != true || queued.Since == SinceOfJob))
        {
            return;
        }

        // An erasure under a clock that was far ahead says nothing about the messages after its correction.
        bool isEarlier = queued.Since < erasure.Time && erasure.Time <= nowMs + (2 * ClockSkew.MaxMs);
        if (isEarlier)
        {
            throw new RefusedException("The entity was erased after this message was sent, and the message would bring it back.");
        }

        if (!exists && MayPrecedeRestore(call, marks, nowMs))
        {
            throw new RefusedException("A restore has erased the entity, and the former cluster may have sent this before that erasure.");
        }
    }

    /// <summary>Whether the message must not create its receiver.</summary>
    /// <param name="earlier">What the handlers before it in its batch have done.</param>
    public static bool NeedsEntity(EntityCall call, EntityMarks marks, Commit earlier, int machineVersion) =>
        call.Queued is { NeedsEntity: true }
        || (call.Queued is { Number: not 0 } && machineVersion >= EntityVersions.Release07
            && (marks.OwnWorkNeedsEntity || earlier.Outcomes.Any(static each => each is { Deleted: true, Erases: false })));

    /// <summary>Judges a handler that has not found the entity for which its message was meant. It may still send a refund.</summary>
    /// <exception cref="RefusedException">It would create the entity again, so its message becomes a dead letter.</exception>
    public static void KeepDeleted(ByteString entity, Outcome outcome, StoredState after)
    {
        if (!after.Bytes.IsEmpty)
        {
            throw new RefusedException(
                "The entity was deleted or has expired, and this would create it again. Drop it, or requeue it once its "
                + "handler stores nothing while Exists is false.");
        }

        DeletedEntities.MarkSends(outcome, entity);
    }

    /// <summary>Judges a late answer that has no handler. A refusal needs none, because its request has had no effect.</summary>
    /// <exception cref="RefusedException">The request has taken effect, so its answer becomes a dead letter.</exception>
    public static void RequireNoLostReply(Message late)
    {
        if (AnswerNames.IsLateAnswer(late) && !late.Answer.HasRefusal && !StepTags.DropsLateAnswer(late.StepTag))
        {
            throw new RefusedException(
                $"The request took effect after its time-out. Add a handler for {late.Name[..^1]}, TReply>, which may be empty.");
        }
    }

    /// <summary>Tells the sender that the receiver's erasure may have caused a failure, so that its own erasure spares the letter.</summary>
    /// <param name="exists">Whether the handler has found an entity.</param>
    public static CallReply NoteErasureIn(CallReply reply, EntityCall call, Tombstone? erasure, bool exists)
    {
        if (erasure is not null && call.Queued is { Number: 0 } queued
            && (!exists || queued.Since < erasure.Time))
        {
            reply.IsErased = reply.Kind == ReplyKind.Failed;
            reply.Failure = reply is { Kind: ReplyKind.Refused, Failure: 0 } ? KeptLetters.RefusedByErased : reply.Failure;
        }

        return reply;
    }

    /// <summary>The former cluster may have sent it before the erasure. A requeue is an operator's decision to deliver it all the same.</summary>
    private static bool MayPrecedeRestore(EntityCall call, EntityMarks marks, ulong nowMs) =>
        marks is { Erasure.IsRepeated: true, IsPutBack: false } && nowMs - Math.Min(nowMs, CatchUpMs) < marks.RewoundAt
        && !call.Origin.Receipt.Span.Contains((byte)'#');

    private static bool TellsOfFailure(Message message) =>
        message.Parts.Append(message).Any(static each => each.Answer is { HasBody: false, IsCancelled: false });

    private static bool Stores(Outcome outcome) =>
        outcome.HasState || outcome.Events.Count + outcome.Collections.Count > 0 || outcome.Timers.Any(timer => timer.Message is not null);

    /// <summary>Whether a payment, or something that a kept state needs, may be lost. A handler that only sends a refund has dealt with it.</summary>
    private static bool MayBeMissed(EntityCall call, Tombstone? erasure, Outcome outcome, bool outlasts)
    {
        bool isFailedPayment = call.Queued.OutlastsErasure && TellsOfFailure(call.Message);
        if (erasure?.Effects is { GoesOn: true } || isFailedPayment || (outlasts && Stores(outcome)))
        {
            bool hasActed = outcome.Erases || outcome.Sends.Count > 0;
            hasActed |= StepTags.IsCancellable(call.Message.StepTag) && StepTags.NeedsNoHandler(call.Message);
            return !hasActed || Stores(outcome) || outcome.Sends.Any(send => send.Entity == call.Key);
        }

        // Without a record of the erasure's effects, any plain message may carry an anonymous state.
        return erasure?.Effects is null or { IsIncomplete: true } && call.Message is { Answer: null, Parts.Count: 0 } && Stores(outcome);
    }
}
