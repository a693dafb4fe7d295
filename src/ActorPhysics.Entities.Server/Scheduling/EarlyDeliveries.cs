using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// Holds the settlement of a request back for a moment while its entity handles the answer, for one term of the leader. Used on the node loop.
/// See <see cref="EarlyAnswers"/>.
/// </summary>
/// <param name="policy">That of the queue of messages.</param>
internal sealed class EarlyDeliveries(Scheduler scheduler, OutboxPolicy policy)
{
    // An answer is logged at once if a deadline or its step's delay is so near, so that it cannot lose by being held.
    private const ulong MarginMs = 2000;
    private const int MaxTried = 4096;

    private static readonly TimeSpan LongestHold = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ByteString, EarlyDelivery> _byEntity = [];

    // Oldest first, with some that are no longer held.
    private readonly Queue<EarlyDelivery> _byAge = [];

    // By receipt: the answers that were logged after their entity got them. That counts as their first attempt.
    private readonly Dictionary<ByteString, (ulong Hash, Task<CallReply?> Reply)> _tried = [];

    /// <summary>Ends an attempt.</summary>
    /// <returns>The answer that its entity must now get, after which <see cref="OnHandled"/> follows; null if it is settled as usual.</returns>
    public EarlyDelivery? End(ShardView view, Attempt attempt, AttemptResult result)
    {
        if (result.Settlement.Answer is not null && _byEntity.TryGetValue(ByteString.CopyFrom(attempt.Owner), out EarlyDelivery? earlier))
        {
            // An entity's answers keep the order of their arrival.
            Release(earlier, view.Time, isHandled: false);
        }
        else if (HasRoom(view) && CallOf(view, attempt, result) is { } call)
        {
            var held = new EarlyDelivery(attempt, result, call, view.Now + LongestHold);
            scheduler.FreeSlot(attempt, result, view.Now);
            _byEntity.Add(call.Key, held);
            _byAge.Enqueue(held);
            return held;
        }

        scheduler.End(attempt, result, view.Now, view.Time);
        return null;
    }

    public void OnHandled(EarlyDelivery held, CallReply? reply, LogTime time)
    {
        if (IsHeld(held))
        {
            Release(held, time, isHandled: reply is { Kind: ReplyKind.Done });
        }

        if (reply is not { Kind: ReplyKind.Failed or ReplyKind.Refused })
        {
            _tried.Remove(held.Call.Origin.Receipt);
        }
    }

    /// <summary>Has the answers logged whose handlers take long, and returns when to be called again.</summary>
    public MonotonicTime ReleaseOverdue(ShardView view)
    {
        for (; _byAge.TryPeek(out EarlyDelivery? oldest); _byAge.Dequeue())
        {
            if (!IsHeld(oldest))
            {
                continue;
            }

            if (oldest.Until > view.Now)
            {
                return oldest.Until;
            }

            Release(oldest, view.Time, isHandled: false);
        }

        return MonotonicTime.Never;
    }

    /// <summary>The reply to a queued answer that its entity has got already; null for any other item.</summary>
    public Task<CallReply?> TakeReplyAsync(OwedItem item) =>
        _tried.Count > 0 && item.Call.Message.Answer is not null && _tried.Remove(EffectIds.ReceiptOf(item), out var tried)
        && tried.Hash == EarlyAnswers.HashOf(item.Call.Message)
            ? tried.Reply
            : Task.FromResult<CallReply?>(null);

    /// <summary>An earlier leader may have crashed in the handler, so only a leader's own requests qualify.</summary>
    private EntityCall? CallOf(ShardView view, Attempt attempt, AttemptResult result)
    {
        // Only a settlement lists the end of a call for the readers of its progress.
        if (attempt.Call is { ProgressRun: not 0 })
        {
            return null;
        }

        ulong soon = view.Time.UnixMilliseconds + MarginMs;
        if (result.Settlement is not { Kind: SettlementKind.Done, HasLostReply: false, Answer: { } answer }
            || attempt is not { IsOwn: true, IsLocal: false, Followers.Count: 0 }
            || (attempt.Item.Deadline != 0 && attempt.Item.Deadline <= soon) || answer.CalculateSize() > view.MaxRunBytes
            || scheduler.IsLoggingAnswerOf(attempt.Owner))
        {
            return null;
        }

        EntityCall call = EarlyAnswers.CallOf(attempt.Lane, attempt.Item, answer, view.Time.UnixMilliseconds);
        return view.IsLocal(call.Key) && EarlyAnswers.Find(view.Tables, call.Key, call.Settles, call.Origin.Receipt, soon) is not null ? call : null;
    }

    /// <summary>Only the queue can keep the limits that an operator has set for it.</summary>
    private bool HasRoom(ShardView view) =>
        policy is { RatePerSecond: null, HasOwnSlots: false } && !view.Paused.Contains(OwedQueues.Messages) && !view.IsDraining
        && _byEntity.Count < (view.Pressure == Pressure.Waiting ? view.Pressure.SlotsOfMessages(policy.MostInFlight) : policy.MostInFlight);

    private bool IsHeld(EarlyDelivery held) => _byEntity.GetValueOrDefault(held.Call.Key) == held;

    private void Release(EarlyDelivery held, LogTime time, bool isHandled)
    {
        _byEntity.Remove(held.Call.Key);
        scheduler.Settle(held.Attempt, held.Result, time, mayHaveLeft: isHandled);
        if (isHandled)
        {
            return;
        }

        // Answers that have moved with their entity leave their replies behind.
        if (_tried.Count == MaxTried)
        {
            _tried.Clear();
        }

        _tried[held.Call.Origin.Receipt] = (held.Call.Settles.EarlyAnswer, held.Reply);
    }
}

/// <summary>An ended attempt, and the call that brings its answer to the entity.</summary>
internal sealed class EarlyDelivery(Attempt attempt, AttemptResult result, EntityCall call, MonotonicTime until) : IReplyTarget
{
    private readonly TaskCompletionSource<CallReply?> _reply = new();

    public Attempt Attempt => attempt;

    public AttemptResult Result => result;

    public EntityCall Call => call;

    public MonotonicTime Until => until;

    /// <summary>Its result is null unless the shard has confirmed what a handler made of the answer.</summary>
    public Task<CallReply?> Reply => _reply.Task;

    void IReplyTarget.OnReply(PendingCall handled, CallReply reply) =>
        _reply.SetResult(reply.Kind is ReplyKind.Done or ReplyKind.Failed or ReplyKind.Refused ? reply : null);

    void IReplyTarget.OnFailure(PeerAnswer failure) => _reply.SetResult(null);
}
