using System.Buffers.Binary;
using System.IO.Hashing;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// A request has a <see cref="StepRequest"/> under the hash of its id, and a second row under the hash of its label and its clock. That one holds
/// the id of a call, and is empty for a message. A request without a subject has a third row like it, which is empty, under its content.
/// The table also holds the <see cref="StepTargets"/>, which come last.
/// </summary>
internal static class StepRequestKeys
{
    private const byte IdRow = (byte)'i';
    private const byte LabelRow = (byte)'l';
    private const byte ReceiverRow = (byte)'r';
    private const byte StartRow = (byte)'s';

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

    /// <summary>Follows the entity's prefix. The row holds a <see cref="StepRequest"/> with only its clock.</summary>
    public static byte[] NameOfReceiver(ulong hash) => NameOf(ReceiverRow, hash);

    /// <summary>Follows the entity's prefix. The row holds a <see cref="StepTarget"/>.</summary>
    public static byte[] NameOfStart(ulong clock) => NameOf(StartRow, clock);

    /// <summary>When a row of any kind was stored.</summary>
    public static ulong ClockOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key[key.IndexOf((byte)0) + 1] is LabelRow or StartRow
            ? BinaryPrimitives.ReadUInt64BigEndian(key[^sizeof(ulong)..])
            : StepRequest.Parser.ParseFrom(value).Clock;

    private static byte[] NameOf(byte kind, ulong number)
    {
        byte[] name = new byte[1 + sizeof(ulong)];
        name[0] = kind;
        BinaryPrimitives.WriteUInt64BigEndian(name.AsSpan(1), number);
        return name;
    }
}
