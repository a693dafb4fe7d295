using ActorPhysics.Actors.Outbox;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines.Entities.Owed;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Scheduling;

/// <summary>Attempts one shard's calls to other systems, for one term of its leader. Used on the loop.</summary>
internal sealed class ServiceDeliverer(ReplicaActor replica, IEffectCarrier carrier, EntityTypes types)
{
    private const int MaxHistories = 10_000;

    // Of the calls that have failed and whose entity waits for an answer, by id. One that lacks attempts counts as another leader's.
    private readonly Dictionary<ByteString, (AttemptHistory History, bool IsWhole)> _histories = [];

    /// <param name="ended">Called once, on the loop, never from within this call.</param>
    public void Begin(Attempt attempt, Action<AttemptResult> ended)
    {
        OwedItem item = attempt.Item;
        var call = new OutgoingCall(item.Call, types.Find(item.Call.Key.Span));
        (AttemptHistory history, bool isWhole) = _histories.Remove(item.Id, out (AttemptHistory, bool) known)
            ? known
            : (new AttemptHistory(), item.Attempts == 0);

        TimeSpan? untilDeadline = item.Deadline == 0 ? null : TimeSpan.FromMilliseconds(item.Deadline - attempt.BeganAt.UnixMilliseconds);
        EffectDelivery delivery = call.ToDelivery(Certify(OwedListing.ToEffect(attempt.Owner, item), item.Attempts + 1)) with
        {
            History = call.WantsAnswer ? history : null,
            KnowsAllAttempts = attempt.IsOwn && (isWhole || !call.WantsAnswer),
            Timeout = untilDeadline < attempt.Policy.Timeout ? untilDeadline : null,
            Trace = item.Call.Message.Context.ToTrace(),
        };

        // The deliverer's task inherits the values.
        using RequestValues.Scope values = item.Call.Message.Context.Enter();
        carrier.Carry(delivery, result =>
        {
            result = replica.Engine.State.MachineVersion >= EntityRequests.EventsVersion ? result : result with { Error = null };
            AttemptResult end = ResultOf(attempt, call, result);
            if (end.Settlement.Kind == SettlementKind.Retry && call.WantsAnswer)
            {
                Remember(item.Id, (history, isWhole));
            }

            ended(end);
        });
    }

    private static AttemptResult ResultOf(Attempt attempt, OutgoingCall call, DeliveryResult result)
    {
        string reason = result.Outcome == DeliveryOutcome.Delivered ? "" : DeadLetters.Describe(attempt.Item, result.Reason);
        if (result.Outcome is DeliveryOutcome.Failed or DeliveryOutcome.Fenced && !attempt.IsLast)
        {
            return AttemptResult.Failed(reason) with { RetryAfter = result.RetryAfter };
        }

        if (call.WantsAnswer)
        {
            return new AttemptResult(new Settlement { Answer = ServiceAnswers.Encode(call.Judge(result)), Reason = reason }, result.Outcome);
        }

        return result.Outcome == DeliveryOutcome.Delivered ? AttemptResult.Done() : AttemptResult.Dead(reason) with { Outcome = result.Outcome };
    }

    private void Remember(ByteString id, (AttemptHistory, bool) history)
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
