using System.Text;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// A unique value may have been given up in a shard whose clock is ahead. A list as of one moment would show it twice if its next taker committed at
/// an earlier time. A commit's time is the latest of its shards', so the taker also reads a key of that shard. See docs/design/queries.md.
/// </summary>
internal static class TimeAnchors
{
    private const int MaxTries = 1 << 20;

    /// <summary>Returns a key that has no row, in the shard with the latest time. Empty if the commit is late enough without it.</summary>
    public static ByteString Choose((KeyRange Range, ulong Time)[] shards, ShardingKind kind, ByteString entity, ByteString lockKey)
    {
        (KeyRange range, ulong latest) = shards.MaxBy(shard => shard.Time);
        ulong own = shards
            .Where(shard => shard.Range.Contains(kind, EntityEnvelope.PlaceOf(entity.Span))
                || shard.Range.Contains(kind, lockKey.Span))
            .Max(shard => shard.Time);
        ulong lastMoment = latest - (latest % ReadMoments.StepMs);
        if (own == latest || own > lastMoment)
        {
            return ByteString.Empty;
        }

        // In an ordered space, the control character puts it right after the range's first key, where no ordinary id lies.
        IEnumerable<string> names = kind == ShardingKind.Hash
            ? Enumerable.Range(0, MaxTries).Select(number => $"{lockKey.ToStringUtf8()}/{number}")
            : [$"{Encoding.UTF8.GetString(range.From.GetValueOrDefault().Key.Bytes)}\u0001/"];
        return names.Select(ByteString.CopyFromUtf8)
            .FirstOrDefault(key => EntityRequests.IsKey(key.Span) && range.Contains(kind, key.Span), ByteString.Empty);
    }
}
