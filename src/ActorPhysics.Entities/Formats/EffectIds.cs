using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Formats;

/// <summary>Stores effect ids, and derives one from its cause, so that the same cause gives the same idempotency keys after a restore.</summary>
internal static class EffectIds
{
    public const int Bytes = EntityRequests.EffectIdBytes;

    // The ordinal and the incarnation come last. A derived id replaces them, and keeps the entry at which its chain of causes began.
    private const int OrdinalAt = 36;

    public static ByteString Encode(EffectId id)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, new UInt128(id.Origin.Group.Value, id.Origin.ConfigEpoch.Value));
        BinaryPrimitives.WriteUInt128BigEndian(bytes[16..], new UInt128(id.Origin.LeaderEpoch.Value, id.Origin.Index.Value));
        BinaryPrimitives.WriteUInt32BigEndian(bytes[32..], id.Command.Value);
        BinaryPrimitives.WriteUInt32BigEndian(bytes[OrdinalAt..], id.Ordinal);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[40..], id.Incarnation.Value);
        return ByteString.CopyFrom(bytes);
    }

    public static EffectId Decode(ByteString id)
    {
        var origin = new Coordinate(new GroupId(At(0)), new ConfigEpoch(At(8)), new LeaderEpoch(At(16)), new LogIndex(At(24)));
        return new EffectId(new GroupIncarnation(At(40)), origin, new EntryOrdinal((uint)(At(32) >> 32)), (uint)At(32));

        ulong At(int offset) => BinaryPrimitives.ReadUInt64BigEndian(id.Span[offset..]);
    }

    /// <param name="label">Tells the consequences of one cause apart.</param>
    public static ByteString Derive(ByteString cause, string label)
    {
        byte[] hash = XxHash128.Hash([.. cause.Span, .. Encoding.UTF8.GetBytes(label)]);
        return ByteString.CopyFrom([.. cause.Span[..OrdinalAt], .. hash.AsSpan(0, Bytes - OrdinalAt)]);
    }

    /// <param name="label">The target and the type.</param>
    /// <param name="place">Among the consequences of the cause that have this label.</param>
    public static ByteString Derive(ByteString cause, string label, int place) => Derive(cause, $"{label}\0{place}");

    public static string LabelOfTimer(string name) => $"timer\0{name}";

    /// <summary>Names the entry at which the id's chain of causes began.</summary>
    public static string RootOf(ByteString id) => Convert.ToHexString(id.Span[..OrdinalAt]);

    public static ByteString OfAnswer(ByteString request) => Derive(request, "answer");

    public static ByteString OfLateAnswer(ByteString question) => Derive(question, "late answer");

    /// <summary>What an export says of the entity that an id belongs to.</summary>
    public static ulong OwnerOf(ReadOnlySpan<byte> entity) => XxHash64.HashToUInt64(entity);

    /// <summary>An exported id as the entity may use it. A copy of another entity gets ids of its own.</summary>
    public static ByteString Adopt(ByteString id, ulong owner, ReadOnlySpan<byte> entity) =>
        owner == OwnerOf(entity) ? id : Derive(id, Encoding.UTF8.GetString(entity));

    /// <summary>
    /// The id of the timer's present firing. A cause that is handled again sets its timer for a later time, so only a calendar timer's id has the
    /// time itself. A periodic timer's has the time since its first firing.
    /// </summary>
    public static ByteString OfFiring(ReadOnlySpan<byte> entity, TimerRow timer) =>
        Derive(CauseOf(entity, timer), timer is { PeriodMs: 0, Schedule: null } ? "due" : $"due {(long)timer.Due - (long)timer.FirstDue}");

    /// <summary>A timer that an earlier version set has only its token, which holds the time of its setting.</summary>
    public static ByteString CauseOf(ReadOnlySpan<byte> entity, TimerRow timer) => timer.Cause.IsEmpty
        ? OfClock(timer.Token, $"{Encoding.UTF8.GetString(entity)}\0{timer.Name}")
        : timer.Cause;

    /// <summary>An id for work that has no cause with an id.</summary>
    public static ByteString OfClock(ulong clock, string label) =>
        Derive(Encode(new EffectId(default, new Coordinate(default, default, default, new LogIndex(clock)), default, 0)), label);

    /// <summary>Stands for an application's own key where a receiver takes only ids.</summary>
    public static EffectId OfOwnKey(string destination, string key) => Decode(OfClock(1, $"own\0{destination}\0{key}"));

    /// <summary>What the receiver of a message remembers it by.</summary>
    public static ByteString ReceiptOf(OwedItem message) =>
        ByteString.CopyFromUtf8(message.ClosedReceipts == 0 ? $"m{Decode(message.Id)}" : $"m{Decode(message.Id)}#{message.ClosedReceipts}");

    /// <summary>The id of the message that has this receipt; null for any other receipt.</summary>
    public static ByteString? OfReceipt(ByteString receipt) =>
        receipt.Span is [(byte)'m', .. var text] && EffectId.TryParse(Encoding.UTF8.GetString(text).Split('#')[0], out EffectId id)
        && id.Origin.Index != LogIndex.Zero
            ? Encode(id)
            : null;
}
