using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// The messages of one lane, or the calls of one client, that have reached their receiver in one request. Invariant:
/// each takes effect only after the one before it, or in the same commit. Used on the replica's loop. See
/// docs/design/delivery.md and docs/design/actors.md.
/// </summary>
internal sealed class MessageRun : IReplyTarget
{
    // With one reply of the largest size on top, the answer is no larger than a commit.
    private const int FullBytes = 192 * 1024;

    private static readonly TimeSpan LongestTime = TimeSpan.FromSeconds(1);

    private readonly ReplySender _sender;
    private readonly PendingCall _request;
    private readonly RunReplies _replies = new();
    private int _bytes;
    private bool _hasHadTurn;

    /// <param name="room">How many followers are taken. Their sender brings the others again.</param>
    public MessageRun(ReplySender sender, PendingCall request, int room)
    {
        _sender = sender;
        _request = request;
        Calls = [.. request.Call.Followers.Rows.Take(room).Prepend(request.Call).Select(CallOf)];

        PendingCall CallOf(EntityCall message) => new(message, token: default, request.Deadline) { Arrival = request.Arrival, Target = this };
    }

    public PendingCall[] Calls { get; }

    /// <summary>Whether its request is answered, so that no further message may run.</summary>
    public bool IsOver { get; private set; }

    private bool IsOfClient => !_request.IsDelivery;

    /// <summary>Whether what follows a call may run after it has got this reply.</summary>
    public static bool GoesOnAfter(PendingCall call, CallReply reply) =>
        call.IsDeliveredBy(reply) || (!call.IsDelivery && reply.Kind == ReplyKind.Refused);

    /// <summary>
    /// Copies of a client's run are not joined, and the machine would take a call twice in one commit. So such a run
    /// has its batch to itself.
    /// </summary>
    public static bool MayShareBatch(PendingCall call, PendingCall next) =>
        call.Run == next.Run || (call.Run is not { IsOfClient: true } && next.Run is not { IsOfClient: true });

    /// <summary>
    /// A client's read or refusal needs a receipt if a later call of its run is stored. Its repeat would run after that
    /// one.
    /// </summary>
    public static void RecordEarlierCalls(List<PendingCall> batch, IList<Outcome> outcomes)
    {
        bool isLaterStored = false;
        for (int place = outcomes.Count - 1; place >= 0 && batch[place].Run is { IsOfClient: true }; place--)
        {
            batch[place].Call.MustRecord |= isLaterStored;
            isLaterStored = batch[place].MustStore(outcomes[place]);
        }
    }

    /// <summary>Whether all the messages before this one have their replies.</summary>
    public bool IsNext(PendingCall call) => Calls[_replies.Rows.Count] == call;

    public void OnReply(PendingCall call, CallReply reply)
    {
        if (IsOver)
        {
            return;
        }

        if (!IsNext(call))
        {
            // The filters still check the repeat of an earlier call.
            End(isIncomplete: true);
            return;
        }

        _hasHadTurn = true;
        _replies.Rows.Add(
            reply.Kind == ReplyKind.Done && call is { IsDelivery: true, IsQuestion: false } ? new CallReply() : reply);
        _bytes += _replies.Rows[^1].CalculateSize();
        if (!GoesOnAfter(call, reply) || _replies.Rows.Count == Calls.Length)
        {
            End(isIncomplete: false);
        }
        else if (_bytes >= FullBytes)
        {
            End(isIncomplete: true);
        }
    }

    public void OnFailure(PeerAnswer failure)
    {
        if (IsOver)
        {
            return;
        }

        if (_replies.Rows.Count > 0)
        {
            End(isIncomplete: true);
            return;
        }

        IsOver = true;
        _sender.Respond(_request, failure);
    }

    /// <summary>
    /// Called between two batches while the run is first in its entity's queue. It leaves the queue if it is over, and goes to the back after a turn.
    /// </summary>
    /// <returns>False if it stays, and is handled now.</returns>
    public bool TryGiveWay(List<PendingCall> queue, MonotonicTime now)
    {
        // Slow handlers must not add up to a time-out, or go on for long after their sender is paused.
        TimeSpan age = now.Since(_request.Arrival);
        bool isLate = age >= LongestTime || now + (3 * age) >= _request.Deadline;

        // A client's run gets one batch, because its reads may have left no receipts.
        if (!IsOver && _replies.Rows.Count > 0 && (isLate || IsOfClient))
        {
            End(isIncomplete: false);
        }

        if (!IsOver && !_hasHadTurn)
        {
            return false;
        }

        _hasHadTurn = false;
        queue.RemoveAll(call => call.Run == this);
        queue.AddRange(IsOver ? [] : Calls.AsSpan(_replies.Rows.Count));
        return true;
    }

    private void End(bool isIncomplete)
    {
        IsOver = true;
        _replies.IsIncomplete = isIncomplete;
        _sender.Respond(_request, new PeerAnswer(ResponseOutcome.Ok, EntityRequests.Encode(_replies), ""));
    }
}
