using ActorPhysics.Machines.Stores;
using ActorPhysics.Wire.Machines;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Transit;

/// <summary>What the engine must know of the store, to copy some entities' rows.</summary>
internal sealed class EntityLayout : IRowLayout
{
    public static EntityLayout Instance { get; } = new();

    public byte TransitTable => (byte)EntityTable.Transit;

    public byte FirstMovingTable => EntityKeys.FirstMovingTable;

    public ReadOnlySpan<byte> OwnerOf(ReadOnlySpan<byte> key) => EntityEnvelope.PlaceOf(EntityKeys.EntityOf(key));

    public byte[] EndOfRun(ReadOnlySpan<byte> key) => EntityKeys.AfterEntity(key);

    public bool IsCounted(byte table) => RowCounts.Covers(table);

    public IRowCounts OpenCounts(ByteString encoded) => new RowCounts(encoded);
}
