using System.Collections.Immutable;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Effects;

/// <summary>Shows what a group still owes to the outside world, pauses its queues, and decides about effects that were given up.</summary>
/// <param name="group">The group's actor.</param>
public sealed class GroupOutbox(IActorRef group)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    // The actor itself says what is known when the patience ends; only its own end goes unanswered.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    private OutboxOrders Orders =>
        new(async (kind, payload) => (await AskAsync(new GroupOrder(kind, payload, Patience)).ConfigureAwait(false)).Result);

    /// <summary>What the group's leader knows.</summary>
    /// <param name="most">At most so many effects of each kind; the counts are whole.</param>
    /// <exception cref="OperationException">No leader answers.</exception>
    public async Task<OutboxPage> ReadAsync(int most = 100)
    {
        OperationReply reply = await AskAsync(new OutboxRead(OutboxCodec.EncodeQuery(most), Patience)).ConfigureAwait(false);
        return OutboxPage.TryDecode(reply.Result.Span, out OutboxPage? page) ? page : throw Unreadable(reply);
    }

    /// <summary>Effects that were given up are delivered again, under the same identity.</summary>
    /// <returns>How many of them were there.</returns>
    /// <exception cref="OperationException">There is no answer; a repetition does no harm.</exception>
    public Task<int> RequeueAsync(ImmutableArray<EffectId> effects) => OrderAsync(OutboxOrder.Requeue(effects));

    /// <summary>Effects that were given up are forgotten: whether they took place is then for the receiver alone to say.</summary>
    /// <returns>How many of them were there.</returns>
    /// <exception cref="OperationException">There is no answer; a repetition does no harm.</exception>
    public Task<int> DropAsync(ImmutableArray<EffectId> effects) => OrderAsync(OutboxOrder.Drop(effects));

    /// <summary>Retries the dead letters that the filter chooses, with their original idempotency keys. Many take several commands.</summary>
    /// <param name="force">Also requeues messages to entities that may have taken effect already, so they may take effect twice.</param>
    public Task<RequeueResult> RequeueMatchingAsync(DeadLetterFilter filter, bool force = false) => Orders.RequeueAsync(filter, force);

    /// <summary>Deletes the dead letters that the filter chooses, and returns their number. Their receiver may have processed them.</summary>
    public Task<long> DropMatchingAsync(DeadLetterFilter filter) => Orders.DropAsync(filter);

    /// <summary>Begins no more attempts in a queue of this group, until it is resumed. Attempts that are under way go on.</summary>
    /// <param name="queue">A destination or <c>$timers</c>; null for all of them.</param>
    /// <exception cref="ArgumentException">The name is empty or too long, or is <c>$entity</c>.</exception>
    public Task PauseAsync(string? queue) => Orders.SetPausedAsync(queue, isPaused: true);

    /// <summary>Ends a pause.</summary>
    /// <inheritdoc cref="PauseAsync"/>
    public Task ResumeAsync(string? queue) => Orders.SetPausedAsync(queue, isPaused: false);

    /// <summary>
    /// Lets the effects go out that wait after a restore or a forced recovery, and all that follow them.
    /// </summary>
    /// <param name="queue">A destination; null for all of them.</param>
    public Task ReleaseAsync(string? queue) => Orders.ReleaseAsync(queue);

    private async Task<int> OrderAsync(OutboxOrder order)
    {
        OperationReply reply = await AskAsync(new GroupOrder(CommandKind.Outbox, OutboxCodec.Encode(order), Patience)).ConfigureAwait(false);
        return OutboxCodec.TryDecodeAnswer(reply.Result.Span, out int changed) ? changed : throw Unreadable(reply);
    }

    private async Task<OperationReply> AskAsync(GroupOperation operation)
    {
        OperationReply reply = await group.Ask<OperationReply>(operation, Patience + Grace).ConfigureAwait(false);
        return reply.IsDone ? reply : throw new OperationException(reply);
    }

    private static OperationException Unreadable(OperationReply reply) => new(reply with { Outcome = ResponseOutcome.BadRequest, Detail = "the answer cannot be read" });
}
