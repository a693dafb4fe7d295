using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>Sends a scan to the shards that it concerns. Thread-safe.</summary>
internal sealed class ShardPages(EntityCaller caller)
{
    private volatile (KeyRange Range, ulong Clock)[] _clocks = [];

    /// <summary>What the shards have shown in a scan that has ended.</summary>
    public (KeyRange Range, ulong Clock)[] Clocks => _clocks;

    /// <summary>A scan of one partition has its scope as its key.</summary>
    public static EntityRequest RequestOf(Scan scan) =>
        new() { Key = ByteString.CopyFrom(EntityEnvelope.ScopeOf(scan.Prefix.Span)), Scan = scan };

    /// <summary>Each shard gets only its own of the scan's keys.</summary>
    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        Scan scan, ReadLevel level, TimeSpan timeout, CancellationToken cancellation)
    {
        if (scan.Keys.Count == 0)
        {
            return await ScanAsync(scan.Prefix, _ => scan, level, timeout, cancellation).ConfigureAwait(false);
        }

        ShardingKind kind = (await caller.MapAsync(timeout, cancellation).ConfigureAwait(false)).Kind;
        return await ScanAsync(scan.Prefix, Within, level, timeout, cancellation).ConfigureAwait(false);

        Scan? Within(KeyRange range)
        {
            var part = new Scan(scan);
            part.Keys.Clear();
            part.Keys.Add(scan.Keys.Where(key => range.Contains(kind, EntityEnvelope.PlaceOf(key.Span))));
            return part.Keys.Count == 0 ? null : part;
        }
    }

    /// <summary>The page of a partition stands for all ranges.</summary>
    /// <param name="scanOf">Returns a scan with this prefix, or null to leave the range out.</param>
    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        ByteString prefix, Func<KeyRange, Scan?> scanOf, ReadLevel level, TimeSpan timeout,
        CancellationToken cancellation)
    {
        if (EntityEnvelope.HasPartition(prefix))
        {
            EntityRequest request = RequestOf(scanOf(KeyRange.All)!);
            Reply<ReadOnlyMemory<byte>> reply = await (level == ReadLevel.Strong
                ? caller.AskShardAsync(request, timeout, cancellation)
                : caller.Submit(RequestKind.Read, request.Key, request, timeout, cancellation, level))
                .ConfigureAwait(false);
            return [(KeyRange.All, ScanPage.Parser.ParseFrom(reply.Result.Span))];
        }

        ILocalReader? local = level == ReadLevel.Strong ? caller.Local : null;
        var shards = new ShardScan(caller.Client, caller.Space.Route, Encode, level, timeout, waitsOutOverload: true)
        {
            LocalReplica = local is null
                ? null
                : (shard, query, left) => local.TryScanAsync(shard, query, left, cancellation),
        };
        IReadOnlyList<ShardAnswer> answers = await shards.RunAsync(KeyRange.All, cancellation).ConfigureAwait(false);
        (KeyRange Range, ScanPage Page)[] pages =
            [.. answers.Select(static each => (each.Range, ScanPage.Parser.ParseFrom(each.Reply.Result.Span)))];
        if (level == ReadLevel.Strong)
        {
            _clocks = Array.ConvertAll(pages, static each => (each.Range, each.Page.Clock));
        }

        return pages;

        byte[]? Encode(KeyRange range) => scanOf(range) is { } scan ? EntityRequests.Encode(RequestOf(scan)) : null;
    }
}
