using System.Buffers.Binary;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>The check of a feed of entities. Its anchors name an entity by a hash, because tokens go to browsers and outlast erasures.</summary>
/// <param name="tag">"type/", or one entity's key.</param>
internal abstract class EntityFeedCheck(FeedSource source, ByteString tag) : FeedCheck(source)
{
    protected const string Causes = "of another cluster, or from before a restore, a forced recovery or a return to older disks";

    protected ByteString Tag => tag;

    public static KeyRange RangeOf(HashPoint point) =>
        KeyRange.TryCreate(KeyPoint.At(point), KeyPoint.At(new HashPoint(unchecked(point.Value + 1)))) ?? KeyRange.All;

    /// <summary>
    /// It begins with the point by which the entity is sharded. In a partition, the key's hash follows.
    /// </summary>
    public static ByteString SubjectOf(ByteString key)
    {
        Span<byte> hashes = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt128BigEndian(
            hashes, new UInt128(HashPoint.Of(EntityEnvelope.PlaceOf(key.Span)).Value, HashPoint.Of(key.Span).Value));
        return ByteString.CopyFrom(EntityEnvelope.HasPartition(key) ? hashes : hashes[..sizeof(ulong)]);
    }

    /// <summary>The first entry of the anchor's entity from the anchor's clock on, or the mark of a cliff.</summary>
    protected async Task<FeedEntry?> FindAsync(FeedAnchor anchor, CancellationToken cancellation)
    {
        if (anchor is not { Subject.Length: >= sizeof(ulong), Clock: > 0 })
        {
            return null;
        }

        ShardMap map = await Source.Space.KnownMapAsync(Source.Timeout, cancellation).ConfigureAwait(false);
        var point = new HashPoint(BinaryPrimitives.ReadUInt64BigEndian(anchor.Subject.Span));
        var before = new FeedOffset([KeyRange.All], [new UInt128(anchor.Clock - 1, ulong.MaxValue)]);
        return await FindAsync(map.Kind == ShardingKind.Hash ? RangeOf(point) : KeyRange.All, before, IsWanted, cancellation).ConfigureAwait(false);

        bool IsWanted(FeedEntry entry) => entry.Stream.IsEmpty || SubjectOf(entry.Stream) == anchor.Subject;
    }

    protected ValueTask<FeedEntry?> FindAsync(KeyRange range, FeedOffset after, Func<FeedEntry, bool> isWanted, CancellationToken cancellation) =>
        new FeedReader(Source with { Range = range }, new ReadFeed { Tag = tag, TakesShortPage = true }, after, isLive: false)
            .ReadAsync(cancellation).FirstOrDefaultAsync(isWanted, cancellation);
}
