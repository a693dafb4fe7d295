using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Jobs;

/// <summary>Finds the entities of a type whose erasure a restore has left to an operator. No query shows them, so a job would miss them.</summary>
internal sealed class UnsettledEntities(EntityCaller caller, EntityType type)
{
    /// <summary>Returns the batch with those in its range among its ids, and ends it earlier if it then has too many.</summary>
    public async Task<IdBatch> AddToAsync(IdBatch batch, string after, int limit)
    {
        // One that is put back counts too, since that may have happened after the batch was read.
        var query = new ReadUnsettled
        {
            From = after == "" ? type.Prefix : KeyAfter(after),
            End = batch.Last is null ? ByteString.CopyFrom(KeyBounds.After(type.Prefix.ToByteArray())) : KeyAfter(batch.Last),
        };
        SortedSet<ByteString> keys = await ReadAsync(query, limit).ConfigureAwait(false);
        keys.UnionWith(batch.Ids.Select(id => type.KeyOf(id)));
        List<string> ids = [.. keys.Take(limit).Select(key => type.IdOf(key))];
        return batch with { Ids = ids, Last = keys.Count > limit ? ids[^1] : batch.Last };
    }

    public async Task<bool> AwaitsPutBackAsync(string id)
    {
        var query = new ReadUnsettled { From = type.KeyOf(id), End = KeyAfter(id), OmitsPutBack = true };
        return (await ReadAsync(query, limit: 1).ConfigureAwait(false)).Count > 0;
    }

    private ByteString KeyAfter(string id) => ByteString.CopyFrom([.. type.KeyOf(id).Span, 0]);

    /// <summary>Returns all, or more than <paramref name="limit"/> of the first.</summary>
    private async Task<SortedSet<ByteString>> ReadAsync(ReadUnsettled query, int limit)
    {
        var keys = new SortedSet<ByteString>(EntityScan.KeyOrder);
        while (keys.Count <= limit && keys.Comparer.Compare(query.From, query.End) < 0)
        {
            UnsettledPage[] pages = await ReadPagesAsync(query).ConfigureAwait(false);
            query.From = pages.Select(page => page.Next).Where(next => !next.IsEmpty).Min(keys.Comparer) ?? query.End;
            keys.UnionWith(pages.SelectMany(page => page.Keys).Where(key => keys.Comparer.Compare(key, query.From) < 0));
        }

        return keys;
    }

    private async Task<UnsettledPage[]> ReadPagesAsync(ReadUnsettled query)
    {
        byte[] request = EntityRequests.Encode(new EntityRequest { Unsettled = query });
        IReadOnlyList<ShardAnswer> shards = await caller.Space
            .ReadShardsAsync(KeyRange.All, request, ReadLevel.Strong, HandlerRun.Limit, CancellationToken.None)
            .ConfigureAwait(false);
        return [.. shards.Select(each => UnsettledPage.Parser.ParseFrom(each.Reply.Result.Span))];
    }
}
