using System.Buffers.Binary;
using System.IO.Hashing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// A request has a <see cref="StepRequest"/> under the hash of its id, and a second row under the hash of its label and its clock. That one holds
/// the id of a call, and is empty for a message. A request without a subject has a third row like it, which is empty, under its content.
/// </summary>
internal static class StepRequestKeys
{
    private const byte IdRow = (byte)'i';
    private const byte LabelRow = (byte)'l';

    public static byte[] PrefixOf(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.StepRequests, entity, []);

    public static byte[] ById(ReadOnlySpan<byte> entity, ByteString id)
    {
        Span<byte> name = stackalloc byte[1 + sizeof(ulong)];
        name[0] = IdRow;
        BinaryPrimitives.WriteUInt64BigEndian(name[1..], XxHash64.HashToUInt64(id.Span));
        return EntityKeys.Owned(EntityTable.StepRequests, entity, name);
    }

    public static byte[] ByLabel(ReadOnlySpan<byte> entity, ulong label, ulong clock)
    {
        Span<byte> name = stackalloc byte[1 + (2 * sizeof(ulong))];
        name[0] = LabelRow;
        BinaryPrimitives.WriteUInt128BigEndian(name[1..], new UInt128(label, clock));
        return EntityKeys.Owned(EntityTable.StepRequests, entity, name);
    }

    /// <summary>When a row of either kind was stored.</summary>
    public static ulong ClockOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key[key.IndexOf((byte)0) + 1] == LabelRow
            ? BinaryPrimitives.ReadUInt64BigEndian(key[^sizeof(ulong)..])
            : StepRequest.Parser.ParseFrom(value).Clock;
}
