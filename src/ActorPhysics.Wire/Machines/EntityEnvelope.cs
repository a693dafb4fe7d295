using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Wire.Machines;

/// <summary>What a node reads of a request for entities in order to route it.</summary>
internal static class EntityEnvelope
{
    /// <summary>The name of the machine, and of its space.</summary>
    public const string Name = "entities";

    public static bool TryGetKey(ReadOnlySpan<byte> encoded, out ReadOnlySpan<byte> key)
    {
        var reader = new ProtoReader(encoded);
        key = reader.Next(out int field) && field == EntityRequest.KeyFieldNumber ? reader.Bytes() : default;
        return !key.IsEmpty;
    }

    public static bool IsRepair(ReadOnlySpan<byte> call) => new ProtoReader(call).Count(EntityCall.RepairFieldNumber) > 0;

    /// <summary>What chooses the shard of an entity's key. See <see cref="PartitionKeys"/>.</summary>
    public static ReadOnlySpan<byte> PlaceOf(ReadOnlySpan<byte> key) => PartitionKeys.PlaceOf(key);

    /// <inheritdoc cref="PlaceOf(ReadOnlySpan{byte})"/>
    public static ReadOnlyMemory<byte> PlaceOf(ByteString key) =>
        key.Span.Overlaps(PlaceOf(key.Span), out int start) ? key.Memory.Slice(start, PlaceOf(key.Span).Length)
            : key.Memory;

    /// <inheritdoc cref="PartitionKeys.ScopeOf"/>
    public static ReadOnlySpan<byte> ScopeOf(ReadOnlySpan<byte> key) => PartitionKeys.ScopeOf(key);

    public static bool HasPartition(ByteString key) => !ScopeOf(key.Span).IsEmpty;

    /// <summary>Finds the prefix of a scan that waits for undecided transactions, without decoding it.</summary>
    public static bool TryGetLockedPrefix(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> prefix)
    {
        var reader = new ProtoReader(query);
        int field;
        while (reader.Next(out field) && field != EntityRequest.ScanFieldNumber)
        {
            reader.Skip();
        }

        ProtoReader scan = field == EntityRequest.ScanFieldNumber ? reader.Message() : default;
        bool waits = scan.Count(Scan.PassesLocksFieldNumber) == 0;
        prefix = scan.Next(out field) && field == Scan.PrefixFieldNumber ? scan.Bytes() : default;
        return waits && !prefix.IsEmpty;
    }

    /// <summary>Whether a query reads the state of one of the application's entities.</summary>
    public static bool IsLoad(ReadOnlySpan<byte> query) =>
        new ProtoReader(query).Count(EntityRequest.LoadFieldNumber) > 0 && TryGetKey(query, out ReadOnlySpan<byte> key) && !IsInternal(key);

    /// <summary>Whether a key or a type names rows that the runtime keeps for itself.</summary>
    public static bool IsInternal(ReadOnlySpan<byte> key) => key is [(byte)'$', ..];
}
