using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using Google.Protobuf;

namespace ActorPhysics.Wire.Outbox;

/// <summary>Effects between their types and outbox.proto. Reading gives null when a part is missing.</summary>
internal static class OutboxMapping
{
    public static Protos.Coordinate ToMessage(Coordinate at) =>
        new() { Group = at.Group.Value, ConfigEpoch = at.ConfigEpoch.Value, LeaderEpoch = at.LeaderEpoch.Value, Index = at.Index.Value };

    public static Coordinate FromMessage(Protos.Coordinate? message) => message is null
        ? default
        : new Coordinate(new GroupId(message.Group), new ConfigEpoch(message.ConfigEpoch), new LeaderEpoch(message.LeaderEpoch), new LogIndex(message.Index));

    public static Protos.EffectId ToMessage(EffectId id) =>
        new() { Incarnation = id.Incarnation.Value, Origin = ToMessage(id.Origin), Command = id.Command.Value, Ordinal = id.Ordinal };

    public static EffectId FromMessage(Protos.EffectId? message) => message is null
        ? default
        : new EffectId(new GroupIncarnation(message.Incarnation), FromMessage(message.Origin), new EntryOrdinal(message.Command), message.Ordinal);

    public static Protos.OutboundEffect ToMessage(OutboundEffect effect)
    {
        var message = new Protos.OutboundEffect
        {
            Id = ToMessage(effect.Id),
            Destination = effect.Destination,
            OrderingKey = effect.OrderingKey,
            Payload = UnsafeByteOperations.UnsafeWrap(effect.Payload),
            EmittedAtMs = effect.EmittedAt.UnixMilliseconds,
        };
        if (effect.Owner is { } owner)
        {
            message.Owner = ByteString.CopyFrom(owner.Bytes);
        }

        return message;
    }

    public static OutboundEffect? FromMessage(Protos.OutboundEffect? message) => message?.Id is null
        ? null
        : new OutboundEffect(
            FromMessage(message.Id),
            message.Destination,
            message.OrderingKey,
            message.Payload.Memory,
            new LogTime(message.EmittedAtMs),
            message.HasOwner ? new SpaceKey([.. message.Owner.Span]) : null);

    public static Protos.OwedEffect ToMessage(OwedEffect owed) =>
        new() { Number = owed.Number, Effect = ToMessage(owed.Effect), Owed = ToMessage(owed.Owed) };

    public static OwedEffect? FromMessage(Protos.OwedEffect message) => FromMessage(message.Effect) is { } effect && message.Owed is not null
        ? new OwedEffect(message.Number, effect, FromMessage(message.Owed))
        : null;

    /// <summary>Null unless an operator has paused something.</summary>
    public static Protos.PausedQueues? ToMessage(PausedQueues paused) =>
        paused.HasPauses ? new() { ByDefault = paused.ByDefault, Exceptions = { paused.Exceptions } } : null;

    public static Protos.RewindHold? HoldOf(PausedQueues paused) =>
        paused.Released is { } released
            ? new() { Released = { released }, LostFromMs = paused.LostFrom.UnixMilliseconds }
            : null;

    public static PausedQueues FromMessage(Protos.PausedQueues? message, Protos.RewindHold? hold)
    {
        PausedQueues paused = message is null
            ? PausedQueues.None
            : new PausedQueues(message.ByDefault, PausedQueues.None.Exceptions.Union(message.Exceptions));
        return hold is null ? paused : paused.Rewound(new LogTime(hold.LostFromMs)).Releasing(hold.Released);
    }

    public static Protos.QueueStatus ToMessage(QueueStatus queue)
    {
        var message = new Protos.QueueStatus
        {
            Name = queue.Name,
            Pending = (ulong)queue.Pending,
            Dead = (ulong)queue.Dead,
            WaitingForLimit = (ulong)queue.WaitingForLimit,
        };
        if (queue.Oldest is { } oldest)
        {
            message.OldestMs = oldest.UnixMilliseconds;
        }

        return message;
    }

    public static QueueStatus FromMessage(Protos.QueueStatus message) =>
        new(message.Name, (long)message.Pending, (long)message.Dead, message.HasOldestMs ? new LogTime(message.OldestMs) : null)
        {
            WaitingForLimit = (long)message.WaitingForLimit,
        };

    public static Protos.DeadEffect ToMessage(DeadEffect dead) => new()
    {
        Effect = ToMessage(dead.Effect),
        Attempts = dead.Attempts,
        IsInOrder = dead.IsInOrder,
        GivenUpAtMs = dead.GivenUpAt.UnixMilliseconds,
        Reason = dead.Reason,
    };

    public static DeadEffect? FromMessage(Protos.DeadEffect message) => FromMessage(message.Effect) is { } effect
        ? new DeadEffect(effect, message.Attempts, new LogTime(message.GivenUpAtMs), message.Reason) { IsInOrder = message.IsInOrder }
        : null;
}
