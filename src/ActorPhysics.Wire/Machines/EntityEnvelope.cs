using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;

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

    /// <summary>Whether a query reads the state of one of the application's entities.</summary>
    public static bool IsLoad(ReadOnlySpan<byte> query) =>
        new ProtoReader(query).Count(EntityRequest.LoadFieldNumber) > 0 && TryGetKey(query, out ReadOnlySpan<byte> key) && !IsInternal(key);

    /// <summary>Whether a key or a type names rows that the runtime keeps for itself.</summary>
    public static bool IsInternal(ReadOnlySpan<byte> key) => key is [(byte)'$', ..];
}
