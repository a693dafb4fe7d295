using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>The indexes that the shards keep, by their stored names.</summary>
internal static class IndexNames
{
    /// <summary>For people.</summary>
    public static string Describe(string index) =>
        SortKeys.IsOrdered(index) ? $"({string.Join(", ", SortKeys.MembersOf(index).Select(each => each.Member))})" : index;

    /// <summary>Returns what it has dropped, for people.</summary>
    public static async Task<string[]> DropUndeclaredAsync(EntityCaller caller, EntityType type, TimeSpan timeout, CancellationToken cancellation)
    {
        string[] kept =
            [StateStamp.IndexName, .. type.Indexes.Select(each => each.StoredName), .. type.OrderedIndexes.Select(each => each.StoredName)];
        ShardingKind kind = (await caller.MapAsync(timeout, cancellation).ConfigureAwait(false)).Kind;
        IReadOnlyList<ShardAnswer> shards = await caller.Space
            .ReadShardsAsync(KeyRange.All, EntityCounts.Query(caller.Clock), ReadLevel.Strong, timeout, cancellation).ConfigureAwait(false);
        SortedSet<string> dropped = new(StringComparer.Ordinal);
        foreach (ShardAnswer shard in shards)
        {
            var commit = new Commit();
            commit.DroppedIndexes.AddRange(
                from row in Catalog.Parser.ParseFrom(shard.Reply.Result.Span).Rows
                where row.Name.ToStringUtf8() == type.Name
                from index in row.Indexes
                where !index.IsDropped && !kept.Contains(index.Member, StringComparer.Ordinal)
                select index.Member);
            if (commit.DroppedIndexes.Count > 0
                && await AnyKeyInAsync(caller, type, shard.Range, kind, timeout, cancellation).ConfigureAwait(false) is { } key)
            {
                await caller.AskShardAsync(new EntityRequest { Key = key, Commit = commit }, timeout, cancellation).ConfigureAwait(false);
                dropped.UnionWith(commit.DroppedIndexes.Select(Describe));
            }
        }

        return [.. dropped];
    }

    /// <summary>A command reaches a shard by a key, which need not exist. Null if the shard has no entity, and no such key is at hand.</summary>
    private static async Task<ByteString?> AnyKeyInAsync(
        EntityCaller caller, EntityType type, KeyRange range, ShardingKind kind, TimeSpan timeout, CancellationToken cancellation)
    {
        const int MaxGuesses = 10_000;
        byte[] first = EntityRequests.Encode(new EntityRequest { Scan = new Scan { Prefix = type.Prefix, Limit = 1, PassesLocks = true } });
        IReadOnlyList<ShardAnswer> pages =
            await caller.Space.ReadShardsAsync(range, first, ReadLevel.Strong, timeout, cancellation).ConfigureAwait(false);
        return pages.SelectMany(page => ScanPage.Parser.ParseFrom(page.Reply.Result.Span).Rows).Select(row => row.Key)
            .Concat(Enumerable.Range(0, MaxGuesses).Select(number => type.KeyOf($"{number}:0")))
            .FirstOrDefault(key => range.Contains(kind, EntityEnvelope.PlaceOf(key.Span)));
    }
}
