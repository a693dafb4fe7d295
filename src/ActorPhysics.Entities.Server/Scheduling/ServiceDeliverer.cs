using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Services;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Attempts one shard's calls to other systems, for one term of its leader. Used on the loop.</summary>
internal sealed class ServiceDeliverer(ReplicaActor replica, IEffectCarrier carrier, EntityRuntime runtime)
{
    private const int MaxHistories = 10_000;
    private const int MaxKeptBodyBytes = 2048;

    // Of the calls that have failed and whose entity waits for an answer, by id. One that lacks attempts counts as another leader's.
    private readonly Dictionary<ByteString, FailedAttempts> _histories = [];

    public FailedAttempts? FailuresOf(OwedItem call) => _histories.GetValueOrDefault(call.Id);

    /// <param name="ended">Called once, on the loop, never from within this call.</param>
    public void Begin(Attempt attempt, Action<AttemptResult> ended)
    {
        OwedItem item = attempt.Item;
        var call = new OutgoingCall(item.Call, runtime.Types.Find(item.Call.Key.Span));
        _histories.Remove(item.Id, out FailedAttempts? earlier);
        AttemptHistory history = earlier?.History ?? new AttemptHistory();
        bool isWhole = earlier?.IsWhole ?? item.Attempts == 0;
        bool isSetAside = false;

        TimeSpan timeout = runtime.Caller.AllowBreakpoints(attempt.Policy.Timeout);
        TimeSpan? untilDeadline = item.Deadline == 0 ? null : TimeSpan.FromMilliseconds(item.Deadline - attempt.BeganAt.UnixMilliseconds);
        EffectDelivery pending = Certify(OwedListing.ToEffect(attempt.Owner, item), item.Attempts + 1) with
        {
            OwnKey = item.OwnKey.Length == 0 ? null : (item.OwnKey, EffectIds.OfOwnKey(item.Queue, item.OwnKey)),
        };
        EffectDelivery delivery = call.ToDelivery(pending) with
        {
            History = call.WantsAnswer ? history : null,
            KnowsAllAttempts = attempt.IsOwn && (isWhole || !call.WantsAnswer),
            Timeout = untilDeadline < timeout ? untilDeadline : timeout,
            HoldsPlace = attempt.Row.Ticket is not null,
            Trace = item.Call.Message.Context.ToTrace(),
            Guard = GuardAsync,
            Call = attempt.Call,
        };

        // The deliverer's task inherits the values.
        using RequestValues.Scope values = item.Call.Message.Context.Enter();
        carrier.Carry(delivery, result =>
        {
            if (isSetAside || result.IsNotStarted)
            {
                ended(Postpone(item, earlier, result.Reason));
                return;
            }

            AttemptResult end = ResultOf(attempt, call, result);
            end.Settlement.IsFenced = result.Outcome == DeliveryOutcome.Fenced;
            if (end.Settlement.Kind == SettlementKind.Retry && call.WantsAnswer)
            {
                bool isTurnedAway = result.Status is { } status
                    && HttpAnswers.TurnsAway(status) && history is { HasUnsettled: false, WasAccepted: false };
                DeliveryResult last = result.Answer.Length <= MaxKeptBodyBytes
                    ? result with { Answer = result.Answer.ToArray(), Fault = null }
                    : result with { Answer = result.Answer[..MaxKeptBodyBytes].ToArray(), Fault = null, Error = null };
                Remember(item.Id, new FailedAttempts(history, isWhole, last, isTurnedAway && earlier?.WereTurnedAway != false));
            }

            // Neither is a sign that the destination is down.
            bool wasIntended = result.Fault is RetryLaterException || attempt.Call is { WasInterrupted: true };
            ended(wasIntended && end.Outcome == DeliveryOutcome.Failed ? end with { Outcome = DeliveryOutcome.Refused } : end);
        });

        async Task<DeliveryResult> GuardAsync(Func<Task<DeliveryResult>> deliver)
        {
            Task<DeliveryResult>? run = null;
            string key = pending.IdempotencyKey.ToString();
            try
            {
                var work = Work.Of(WorkKind.Call, item.Call.Key, item.Call.Message);
                await runtime.Crashes
                    .RunAsync(work, runtime.Services.Flows, () => run = KeyScope.AttemptAsync(key, deliver))
                    .ConfigureAwait(false);
                return await run!.ConfigureAwait(false);
            }
            catch (EntityException refusal) when (run is null)
            {
                isSetAside = true;
                return DeliveryResult.Failed(refusal.Message);
            }
        }
    }

    public static AttemptResult ResultOf(Attempt attempt, OutgoingCall call, DeliveryResult result)
    {
        if (result.Fault is RetryLaterException && attempt.IsLast)
        {
            result = result with { Reason = $"{result.Reason} (Attempt {attempt.Item.Attempts + 1} was the last that MaxAttempts allows.)" };
        }

        string reason = result.Outcome == DeliveryOutcome.Delivered ? "" : DeadLetters.Describe(attempt.Item, result.Reason);

        // A call that is ending gets the answer of a cancellation. A stop gives up no call that the next leader would have repeated.
        bool staysPending = !attempt.IsLast || attempt is { Call.WasInterrupted: true } or { IsLogged: false, Call.AbortReason: not null };
        if (result.Outcome is DeliveryOutcome.Failed or DeliveryOutcome.Fenced && staysPending)
        {
            return AttemptResult.Failed(reason) with { RetryAfter = result.RetryAfter, ReplacesBackoff = result.Fault is RetryLaterException };
        }

        if (call.WantsAnswer)
        {
            Settlement end = LostReplies.SettlementOf(attempt.Item, call.Judge(result), reason);
            end.Answer = attempt.Fit(end.Answer);
            return new AttemptResult(end, result.Outcome);
        }

        return result.Outcome == DeliveryOutcome.Delivered ? AttemptResult.Done() : AttemptResult.Dead(reason) with { Outcome = result.Outcome };
    }

    /// <summary>The deliverer was not started, so the history stays as it was.</summary>
    private AttemptResult Postpone(OwedItem item, FailedAttempts? earlier, string reason)
    {
        if (earlier is not null)
        {
            Remember(item.Id, earlier);
        }

        AttemptResult postponed = AttemptResult.Postponed();
        postponed.Settlement.Reason = DeadLetters.Describe(item, reason);
        return postponed;
    }

    private void Remember(ByteString id, FailedAttempts history)
    {
        // Calls that were cancelled, or have moved with their entity, leave their histories behind.
        if (_histories.Count == MaxHistories)
        {
            _histories.Clear();
        }

        _histories[id] = history;
    }

    /// <summary>The state at the last applied entry holds the call, so that entry stands for the one that emitted it.</summary>
    private EffectDelivery Certify(OutboundEffect effect, uint attempt)
    {
        Coordinate applied = replica.Progress.Applied;
        return Deliveries.Certify(replica, effect, attempt, applied, EpochRuns.Empty.With(applied.Position));
    }
}
