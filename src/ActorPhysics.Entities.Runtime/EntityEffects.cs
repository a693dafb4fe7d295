using System.Runtime.CompilerServices;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>
/// Carries the outbox of entity shards before version 3 of their machine: timers and messages to entities, and calls to other systems, whose answers
/// it brings back. Used on the loop.
/// </summary>
internal sealed class EntityEffects(NodeCore node, EntityCaller caller) : IEffectCarrier
{
    private readonly EntityTypes _types = EntityTypes.Of(node.Machines);
    private readonly LoopQueue<(Action<DeliveryResult> Ended, DeliveryResult Result)> _ended = new(node.Loop, static each => each.Ended(each.Result));

    // The outbox passes the same effect to every attempt, and lets go of it when the call has ended.
    private readonly ConditionalWeakTable<OutboundEffect, AttemptHistory> _histories = [];

    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended)
    {
        EntityCall call = EntityCall.Parser.ParseFrom(delivery.Effect.Payload.Span);
        if (delivery.Effect.Destination == OutboundEffect.EntityDestination)
        {
            _ = EndAsync(call, DeliverAsync(call, delivery.Effect), ended);
            return;
        }

        // The outbox keeps no limit, and forgets its attempts when the shard takes the call into its store, as a new shard soon does.
        if (node.Policies.Of(delivery.Effect.Destination) is { MostAttempts: 1 } or { MaxRunningPerKey: not null } or { WantsLoggedAttempts: true })
        {
            _ended.Add((ended, OutgoingCall.WaitsForVersion with { MustRetry = true }));
            return;
        }

        var outgoing = new OutgoingCall(call, _types.Find(call.Key.Span));
        AttemptHistory? history = outgoing.WantsAnswer ? _histories.GetOrCreateValue(delivery.Effect) : null;
        node.Writes.Carry(outgoing.ToDelivery(delivery) with { History = history }, result =>
        {
            result = result with { MustRetry = result.IsNotStarted };
            bool isLast = !result.MustRetry && delivery.Attempt >= node.Policies.Of(delivery.Effect.Destination).MostAttempts;
            bool isFinal = result.Outcome is DeliveryOutcome.Delivered or DeliveryOutcome.Refused || isLast;
            _ = EndAsync(call, outgoing.WantsAnswer && isFinal ? AnswerAsync(call, outgoing.Judge(result)) : Task.FromResult(result), ended);
        });
    }

    private async Task<DeliveryResult> DeliverAsync(EntityCall call, OutboundEffect effect)
    {
        call.Origin ??= new Origin { Receipt = ByteString.CopyFromUtf8($"m{effect.Id}"), SentAt = effect.EmittedAt.UnixMilliseconds };
        CallReply reply = CallReply.Parser.ParseFrom((await caller.SendAsync(call, node.Options.Effects.Timeout, CancellationToken.None).ConfigureAwait(false)).Result.Span);
        return reply.Kind switch
        {
            ReplyKind.Done => DeliveryResult.Delivered,
            ReplyKind.Refused => DeliveryResult.Refused(reply.Reason),
            ReplyKind.TooOld => DeliveryResult.Refused("It is older than the entity's receipts, and may have been handled. Requeue it to deliver it anyway."),
            ReplyKind.TooEarly => DeliveryResult.Failed("It is not due by the leader's clock.") with { RetryAfter = TimeSpan.FromMilliseconds(call.NotBefore - reply.Time) },
            _ => DeliveryResult.Failed(reply.Reason),
        };
    }

    /// <summary>The call is done once its answer is committed. Until then it is repeated, under the same idempotency key.</summary>
    private async Task<DeliveryResult> AnswerAsync(EntityCall call, DeliveryResult result)
    {
        call.Message.Answer = ServiceAnswers.Encode(result);
        await caller.AskShardAsync(new EntityRequest { Key = call.Key, Answer = call }, node.Options.Effects.Timeout, CancellationToken.None).ConfigureAwait(false);
        return DeliveryResult.Delivered;
    }

    private async Task EndAsync(EntityCall call, Task<DeliveryResult> attempt, Action<DeliveryResult> ended)
    {
        DeliveryResult result;
        try
        {
            result = await attempt.ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            result = DeliveryResult.Failed(fault.Message) with { MustRetry = call.AnswerToken != 0 };
        }

        _ended.Add((ended, result.Outcome == DeliveryOutcome.Delivered ? result : result with { Reason = $"{call.Key.ToStringUtf8()} {call.Message.Name}: {result.Reason}" }));
    }
}
