using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>A call that an activation has yet to answer.</summary>
internal sealed class PendingCall(EntityCall call, RequestToken token, MonotonicTime deadline)
{
    public EntityCall Call => call;
    public Origin Origin { get; } = call.Origin ?? new Origin();
    public RequestToken Token => token;
    public MonotonicTime Deadline { get; private set; } = deadline;

    public MonotonicTime Arrival { get; init; }

    /// <summary>Null if the reply goes to the <see cref="Token"/>.</summary>
    public IReplyTarget? Target { get; init; }

    public MessageRun? Run => Target as MessageRun;

    /// <summary>Whether it is an answer that the shard has not logged.</summary>
    public bool IsEarlyAnswer => call.Settles is { HasEarlyAnswer: true };

    /// <summary>Whether it is a <see cref="StepContinuation"/>, which nobody waits for and nobody can repeat.</summary>
    public bool IsUnqueued { get; init; }

    /// <summary>The copies that arrived meanwhile.</summary>
    public RequestToken[] Copies { get; private set; } = [];

    /// <summary>Set after its batch was refused as a whole, which may be another call's fault.</summary>
    public bool RunsAlone { get; set; }

    /// <summary>Whether a linearizable read has begun and ended since it arrived.</summary>
    public bool HasFreshState { get; set; }

    /// <summary>Its handler did not return in time, and is not run again.</summary>
    public bool IsStuck { get; set; }

    /// <summary>Whether the log and the metrics have its outcome.</summary>
    public bool IsReported { get; set; }

    /// <summary>Whether it is a timer or a message, which the outbox retries after a failure.</summary>
    public bool IsDelivery => Origin.Caller == 0;

    /// <summary>Whether background work yields to it. A transaction's load has no origin.</summary>
    public bool IsOfClient => call is { Repair: null, Origin: not { Caller: 0 } };

    /// <summary>Whether it is a client's call with an idempotency key.</summary>
    public bool HasKey => !IsDelivery && !Origin.Receipt.IsEmpty;

    /// <summary>Whether it is a message whose sender waits for the reply.</summary>
    public bool IsQuestion => call.AnswerToken != 0;

    public HandlerCause Cause => !IsDelivery ? HandlerCause.Client : Origin.TimerToken == 0 ? HandlerCause.Message : HandlerCause.Timer;

    public bool TryJoin(PendingCall other)
    {
        bool isSame = call.Load is { } hold ? hold.Transaction == other.Call.Load?.Transaction : other.Origin.Sequence == Origin.Sequence && other.Origin.Equals(Origin);
        if (!isSame || Target is not null || other.Target is not null)
        {
            return false;
        }

        Copies = [.. Copies, other.Token];
        (Deadline, call.MustRecord) = (MonotonicTime.Max(Deadline, other.Deadline), true);
        return true;
    }

    /// <summary>Whether a timer or message leaves its lane with this reply, without being given up.</summary>
    public bool IsDeliveredBy(CallReply reply) => reply.Kind == ReplyKind.Done || (reply.Kind == ReplyKind.Refused && IsQuestion);

    /// <summary>
    /// Whether the outcome has changed nothing under an automatic key, so that a repeat runs the handler again.
    /// </summary>
    public bool LeavesKeyFree(Outcome outcome) =>
        HasKey && AutomaticReceipts.LeavesKeyFree(Origin.Receipt.Span) && !outcome.HasEffect();

    /// <summary>Whether the machine must store the outcome. Otherwise a linearizable read confirms the state that it rests on.</summary>
    public bool MustStore(Outcome outcome) => IsDelivery
        ? outcome.Reply.Kind == ReplyKind.Done || (outcome.Reply.Kind == ReplyKind.Refused && (IsQuestion || outcome.Sends.Count > 0))
        : call.MustRecord || outcome.HasEffect()
            || (HasKey && outcome.Reply.Kind != ReplyKind.Failed && !LeavesKeyFree(outcome));
}
