using ActorPhysics.Core.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Client.Outbox;

/// <summary>Turns what an operator wants into commands to one group, for the TCP client and for Akka.NET alike.</summary>
/// <param name="send">Has the group apply a command, and returns its result.</param>
internal sealed class OutboxOrders(Func<CommandKind, byte[], Task<ReadOnlyMemory<byte>>> send)
{
    /// <param name="queue">Null for all.</param>
    public Task SetPausedAsync(string? queue, bool isPaused)
    {
        var control = new SetPaused(queue, isPaused);
        return control.Mistake is { } mistake
            ? throw new ArgumentException(mistake, nameof(queue))
            : send(CommandKind.ControlOutbox, OutboxControlCodec.Encode(control));
    }

    /// <param name="queue">Null for all.</param>
    /// <param name="rewind">Null for all.</param>
    public Task ReleaseAsync(string? queue, ulong? rewind = null)
    {
        var order = new ReleaseRewinds();
        if (queue is not null)
        {
            order.Queue = queue.Length is > 0 and <= SetPaused.MaxNameLength
                ? queue
                : throw new ArgumentException(
                    $"The name of a queue has 1 to {SetPaused.MaxNameLength} characters.", nameof(queue));
        }

        if (rewind is { } id)
        {
            order.Rewind = id;
        }

        return send(CommandKind.ControlOutbox, OutboxControlCodec.Encode(order));
    }

    public Task<RequeueResult> RequeueAsync(DeadLetterFilter filter, bool force) =>
        ChangeDeadAsync(filter, force ? DeadLetterAction.ForceRequeue : DeadLetterAction.Requeue);

    public async Task<long> DropAsync(DeadLetterFilter filter)
    {
        (long dropped, _) = await ChangeDeadAsync(filter, DeadLetterAction.Drop).ConfigureAwait(false);
        return dropped;
    }

    private async Task<RequeueResult> ChangeDeadAsync(DeadLetterFilter filter, DeadLetterAction action)
    {
        ArgumentNullException.ThrowIfNull(filter);
        if (filter.LacksCondition)
        {
            throw new ArgumentException("The filter has no condition. To choose every dead letter, pass DeadLetterFilter.All.", nameof(filter));
        }

        if (filter.IsOnlyIds && action != DeadLetterAction.ForceRequeue)
        {
            // Every release takes this form.
            OutboxOrder order = action == DeadLetterAction.Drop ? OutboxOrder.Drop([.. filter.Ids]) : OutboxOrder.Requeue([.. filter.Ids]);
            DeadLetterChange whole = await AskAsync(CommandKind.Outbox, OutboxCodec.Encode(order)).ConfigureAwait(false);
            return new RequeueResult(whole.Changed, whole.InDoubt);
        }

        var total = default(RequeueResult);
        var page = default(DeadLetterChange);
        do
        {
            byte[] control = OutboxControlCodec.Encode(new ChangeDeadLetters(filter, action, page.ContinueAfter));
            page = await AskAsync(CommandKind.ControlOutbox, control).ConfigureAwait(false);
            total = new RequeueResult(total.Requeued + page.Changed, total.InDoubt + page.InDoubt);
        }
        while (page.ContinueAfter is not null);
        return total;
    }

    private async Task<DeadLetterChange> AskAsync(CommandKind kind, byte[] payload) =>
        OutboxControlCodec.DecodeAnswer((await send(kind, payload).ConfigureAwait(false)).Span)
        ?? throw new ReplyUnreadableException("expected an outbox response.", default);
}
