using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace ActorPhysics.Wire.Transactions;

/// <summary>Transactions between their types and transactions.proto.</summary>
internal static class TransactionMapping
{
    public static Protos.TransactionId ToMessage(TransactionId id) => new()
    {
        StartMs = id.Start.UnixMilliseconds,
        NonceHigh = (ulong)(id.Nonce >> 64),
        NonceLow = (ulong)id.Nonce,
    };

    public static TransactionId FromMessage(Protos.TransactionId? message) =>
        message is null ? default : new TransactionId(new LogTime(message.StartMs), new UInt128(message.NonceHigh, message.NonceLow));

    public static Protos.PartAnchor ToMessage(PartAnchor anchor) => new() { Space = anchor.Space, Group = anchor.Group.Value, Key = ToBytes(anchor.Key) };

    public static PartAnchor FromMessage(Protos.PartAnchor message) => new(message.Space, new GroupId(message.Group), ToKey(message.Key));

    public static ByteString ToBytes(SpaceKey key) => ByteString.CopyFrom(key.Bytes);

    public static SpaceKey ToKey(ByteString bytes) => new([.. bytes.Span]);

    public static Protos.TransactionRecord ToMessage(PreparedPart part)
    {
        Coordinate at = part.Place.Coordinate;
        var prepared = new Protos.TransactionRecord.Types.Prepared
        {
            Id = ToMessage(part.Id.Transaction),
            Part = part.Id.Part.Value,
            Place = new Protos.TransactionRecord.Types.Coordinate
            {
                Group = at.Group.Value,
                ConfigEpoch = at.ConfigEpoch.Value,
                LeaderEpoch = at.LeaderEpoch.Value,
                Index = at.Index.Value,
                Ordinal = part.Place.Ordinal.Value,
            },
            TimeMs = part.Time.UnixMilliseconds,
        };
        prepared.Parts.AddRange(part.Parts.Select(ToMessage));
        prepared.Written.AddRange(part.Written.Select(ToBytes));
        prepared.Read.AddRange(part.Read.Select(ToBytes));
        prepared.Commands.AddRange(part.Commands.Select(UnsafeByteOperations.UnsafeWrap));
        prepared.Results.AddRange(part.Results.Select(UnsafeByteOperations.UnsafeWrap));
        prepared.Shared.AddRange(part.Shared.Select(add =>
            new Protos.TransactionRecord.Types.SharedAdd { Command = add.Command, Key = ToBytes(add.Key), Amount = add.Amount, AtLeast = add.AtLeast }));
        return part.Shared.IsEmpty ? new() { Prepared = prepared } : new() { Sharing = prepared };
    }

    public static PreparedPart FromMessage(Protos.TransactionRecord.Types.Prepared message)
    {
        Protos.TransactionRecord.Types.Coordinate at = message.Place ?? new();
        var coordinate = new Coordinate(new GroupId(at.Group), new ConfigEpoch(at.ConfigEpoch), new LeaderEpoch(at.LeaderEpoch), new LogIndex(at.Index));
        return new PreparedPart(
            Part(message.Id, message.Part), new CommandPlace(coordinate, new EntryOrdinal(at.Ordinal)), new LogTime(message.TimeMs), Anchors(message.Parts),
            [.. message.Written.Select(ToKey)], [.. message.Read.Select(ToKey)], Memories(message.Commands), Memories(message.Results))
        {
            Shared = [.. message.Shared.Select(add => new SharedAdd(add.Command, ToKey(add.Key), add.Amount, add.AtLeast))],
        };
    }

    public static Protos.TransactionRecord ToMessage(OpenDecision decision)
    {
        var open = new Protos.TransactionRecord.Types.Open { Id = ToMessage(decision.Id), TimeMs = decision.Time.UnixMilliseconds };
        open.Parts.AddRange(decision.Parts.Select(ToMessage));
        return new Protos.TransactionRecord { Open = open };
    }

    public static OpenDecision FromMessage(Protos.TransactionRecord.Types.Open message) =>
        new(FromMessage(message.Id), new LogTime(message.TimeMs), Anchors(message.Parts));

    public static Protos.TransactionRecord ToMessage(ForgottenParts forgotten) => new()
    {
        Forgotten = new() { ThroughMs = forgotten.Through.UnixMilliseconds, LagMs = forgotten.LagMs },
    };

    public static ForgottenParts FromMessage(Protos.TransactionRecord.Types.Forgotten message) => new(new LogTime(message.ThroughMs), message.LagMs);

    public static Protos.TransactionRecord ToMessage(HandoffBar bar) => new()
    {
        Bar = new() { Range = SpaceMapping.ToMessage(bar.Range), Sharding = SpaceMapping.ToMessage(bar.Kind), UntilMs = bar.Until.UnixMilliseconds },
    };

    public static HandoffBar? FromMessage(Protos.TransactionRecord.Types.Bar message) =>
        SpaceMapping.TryFromMessage(message.Range, out KeyRange range) && SpaceMapping.FromMessage(message.Sharding) is { } kind
            ? new HandoffBar(range, kind, new LogTime(message.UntilMs))
            : null;

    public static Protos.TransactionStatus ToMessage(TransactionStatus status)
    {
        var message = new Protos.TransactionStatus
        {
            Id = ToMessage(status.Id.Transaction),
            Part = status.Id.Part.Value,
            State = (uint)status.State,
            TimeMs = status.Time.UnixMilliseconds,
        };
        message.Parts.AddRange(status.Parts.Select(ToMessage));
        return message;
    }

    public static TransactionStatus FromMessage(Protos.TransactionStatus message) =>
        new(Part(message.Id, message.Part), (PartState)(byte)Math.Min(message.State, byte.MaxValue), new LogTime(message.TimeMs), Anchors(message.Parts));

    public static TransactionPartId Part(Protos.TransactionId? id, uint part) => new(FromMessage(id), new PartNumber(part));

    public static ImmutableArray<PartAnchor> Anchors(RepeatedField<Protos.PartAnchor> messages) => [.. messages.Select(FromMessage)];

    public static ImmutableArray<ReadOnlyMemory<byte>> Memories(RepeatedField<ByteString> messages) => [.. messages.Select(item => item.Memory)];
}
