using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Wire.Outbox;

/// <summary>The commands for a group's outbox, and what a node says of it (outbox.proto). Reading yields false for what is no such message.</summary>
internal static class OutboxCodec
{
    public static byte[] Encode(OutboxOrder order)
    {
        ArgumentNullException.ThrowIfNull(order);
        var message = new Protos.OutboxOrder();
        message.Ended.Add(order.Ended.Select(end => new Protos.OutboxOrder.Types.End
        {
            Number = end.Number,
            Delivered = end.IsDelivered,
            Attempts = end.Attempts,
            Reason = end.Reason,
            Id = end.Id is { } id ? OutboxMapping.ToMessage(id) : null,
        }));
        message.Requeued.Add(order.Requeued.Select(OutboxMapping.ToMessage));
        message.Dropped.Add(order.Dropped.Select(OutboxMapping.ToMessage));
        return message.ToByteArray();
    }

    public static bool TryDecode(ReadOnlySpan<byte> payload, [NotNullWhen(true)] out OutboxOrder? order)
    {
        order = GeneratedMessages.TryParse(Protos.OutboxOrder.Parser, payload, out Protos.OutboxOrder? message)
            ? new OutboxOrder(
                [.. message.Ended.Select(end => new EffectEnd(end.Number, end.Delivered, end.Attempts, end.Reason) { Id = end.Id is null ? null : OutboxMapping.FromMessage(end.Id) })],
                [.. message.Requeued.Select(OutboxMapping.FromMessage)],
                [.. message.Dropped.Select(OutboxMapping.FromMessage)])
            : null;
        return order is not null;
    }

    /// <param name="changed">How many effects the order concerned.</param>
    public static byte[] EncodeAnswer(int changed) => new Protos.OutboxAnswer { Changed = (uint)changed }.ToByteArray();

    public static bool TryDecodeAnswer(ReadOnlySpan<byte> result, out int changed)
    {
        bool isAnswer = GeneratedMessages.TryParse(Protos.OutboxAnswer.Parser, result, out Protos.OutboxAnswer? message);
        changed = (int)(message?.Changed ?? 0);
        return isAnswer;
    }

    public static byte[] EncodeQuery(int most) => EncodeQuery(most, owner: "");

    public static bool TryDecodeQuery(ReadOnlySpan<byte> operation, out int most) =>
        TryDecodeQuery(operation, out most, out _, out _);

    /// <param name="owner">The key of the entity whose running calls are wanted; empty for all.</param>
    /// <param name="waitingFrom">Null unless the items that wait for a release are wanted.</param>
    internal static byte[] EncodeQuery(int most, string owner, ByteString? waitingFrom = null)
    {
        var query = new Protos.OutboxQuery { Most = (uint)most, Owner = owner };
        if (waitingFrom is not null)
        {
            query.WaitingFrom = waitingFrom;
        }

        return query.ToByteArray();
    }

    internal static bool TryDecodeQuery(
        ReadOnlySpan<byte> operation, out int most, out string owner, out ByteString? waitingFrom)
    {
        bool isQuery = GeneratedMessages.TryParse(Protos.OutboxQuery.Parser, operation, out Protos.OutboxQuery? message);
        most = (int)Math.Min(message?.Most ?? 0, OutboxPage.MostEffects);
        owner = message?.Owner ?? "";
        waitingFrom = message is { HasWaitingFrom: true } ? message.WaitingFrom : null;
        return isQuery;
    }
}

/// <summary>What a node says of the outbox of a group that it leads.</summary>
/// <param name="PendingCount">How many effects are to be delivered.</param>
/// <param name="DeadCount">How many were given up.</param>
/// <param name="Pending">The first of them.</param>
/// <param name="Dead">The first of them.</param>
public sealed record OutboxPage(long PendingCount, long DeadCount, ImmutableArray<OwedEffect> Pending, ImmutableArray<DeadEffect> Dead)
{
    public const int MostEffects = 1000;

    /// <summary>The queues that hold something, or were paused or resumed by name. Empty from a node of release 0.3.0 or earlier.</summary>
    internal ImmutableArray<QueueStatus> Queues { get; init; } = [];

    /// <summary>Whether every queue is paused, as after <c>restore --hold</c>, except those that <see cref="OwedQueues"/> shows as running.</summary>
    public bool IsHeld => Paused.ByDefault;

    internal PausedQueues Paused { get; init; } = PausedQueues.None;

    /// <summary>The calls of entities that are being attempted.</summary>
    internal ImmutableArray<ListedAttempt> Running { get; init; } = [];

    /// <summary>The group's machine cannot emit effects, so there is nothing to pause.</summary>
    internal bool HasNoEffects { get; init; }

    /// <summary>The rewinds that are not released. Null from a node of release 0.6.0.</summary>
    internal WaitingPage? Waiting { get; init; }

    /// <summary>Whether a restore or a forced recovery holds the queue, which ending a pause does not change.</summary>
    internal bool AwaitsRelease(string queue) => Paused.AwaitsRelease(queue);

    /// <summary>Payloads are left out: they may be large, and are nobody's business who only asks what is late.</summary>
    public static OutboxPage Of(OutboxState outbox, int most)
    {
        ArgumentNullException.ThrowIfNull(outbox);
        var order = new EffectOrder(outbox);
        return new OutboxPage(
            outbox.Pending.Count,
            outbox.Dead.Count,
            [.. outbox.Pending.Values.Take(most).Select(owed => owed with { Effect = owed.Effect with { Payload = default } })],
            [.. outbox.Dead.Values.Take(most).Select(Describe)])
        {
            Queues = outbox.Paused.Describe(outbox.ReadQueues()),
            Paused = outbox.Paused,
        };

        DeadEffect Describe(DeadEffect dead) => dead with
        {
            Effect = dead.Effect with { Payload = default },
            Reason = order.IsOvertaken(dead) ? $"{dead.Reason.TrimEnd('.')}. {EffectOrder.Notice}" : dead.Reason,
        };
    }

    public byte[] Encode()
    {
        var message = new Protos.OutboxPage { Pending = (ulong)PendingCount, Dead = (ulong)DeadCount, HasNoEffects = HasNoEffects };
        message.Paused = OutboxMapping.ToMessage(Paused);
        message.Hold = OutboxMapping.HoldOf(Paused);
        message.Waiting = Waiting;
        message.Queues.Add(Queues.Select(OutboxMapping.ToMessage));
        message.PendingEffects.Add(Pending.Select(OutboxMapping.ToMessage));
        message.Running.Add(Running.Select(call => call.ToMessage()));
        message.DeadEffects.Add(Dead.Select(OutboxMapping.ToMessage));
        return message.ToByteArray();
    }

    public static bool TryDecode(ReadOnlySpan<byte> result, [NotNullWhen(true)] out OutboxPage? page)
    {
        page = null;
        if (!GeneratedMessages.TryParse(Protos.OutboxPage.Parser, result, out Protos.OutboxPage? message))
        {
            return false;
        }

        OwedEffect?[] pending = [.. message.PendingEffects.Select(OutboxMapping.FromMessage)];
        DeadEffect?[] dead = [.. message.DeadEffects.Select(OutboxMapping.FromMessage)];
        if (pending.Contains(null) || dead.Contains(null))
        {
            return false;
        }

        PausedQueues paused = OutboxMapping.FromMessage(message.Paused, message.Hold);
        page = new OutboxPage((long)message.Pending, (long)message.Dead, [.. pending.OfType<OwedEffect>()], [.. dead.OfType<DeadEffect>()])
        {
            Queues = paused.Describe(message.Queues.Select(OutboxMapping.FromMessage)),
            Paused = paused,
            Running = [.. message.Running.Select(ListedAttempt.FromMessage)],
            HasNoEffects = message.HasNoEffects,
            Waiting = message.Waiting,
        };
        return true;
    }
}
