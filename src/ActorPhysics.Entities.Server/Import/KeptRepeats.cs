using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Has the senders of earlier imports repeat their messages for the receivers of this one. See docs/design/repair.md.</summary>
internal sealed class KeptRepeats(EntityCaller caller)
{
    private const int MaxAtOnce = 64;

    private TimeSpan Timeout => caller.Client.Options.RequestTimeout;

    /// <summary>Call once the receivers are put back. A second call does no harm, since they ignore what they have had.</summary>
    /// <param name="isWanted">Is asked for each sender and receiver.</param>
    /// <exception cref="RequestException">A shard did not answer.</exception>
    public async Task ResendAsync(Func<RepeatPair, bool> isWanted, CancellationToken cancellation)
    {
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = MaxAtOnce, CancellationToken = cancellation };
        for (ByteString? from = ByteString.Empty; from is not null;)
        {
            RepeatsPage[] pages = await ReadAsync(from, cancellation).ConfigureAwait(false);
            ByteString? next = pages.Select(page => page.Next).Where(each => !each.IsEmpty).Min(EntityScan.KeyOrder);
            IEnumerable<EntityRequest> orders = pages.SelectMany(page => page.Pairs
                .Where(pair => isWanted(pair) && (next is null || EntityScan.KeyOrder.Compare(PositionOf(pair), next) < 0))
                .Select(pair => new EntityRequest { Key = pair.Sender, Resend = new() { Receiver = pair.Receiver, Through = page.Clock } }));
            await Parallel.ForEachAsync(orders, atOnce, OrderAsync).ConfigureAwait(false);
            from = next;
        }
    }

    private static ByteString PositionOf(RepeatPair pair) => ByteString.CopyFrom([.. pair.Sender.Span, 0, .. pair.Receiver.Span, 0]);

    private async Task<RepeatsPage[]> ReadAsync(ByteString from, CancellationToken cancellation)
    {
        byte[] query = EntityRequests.Encode(new EntityRequest { RepeatsFrom = from });
        IReadOnlyList<ShardAnswer> shards = await caller.ScanAsync(query, ReadLevel.Strong, Timeout, cancellation)
            .ConfigureAwait(false);
        return [.. shards.Select(each => RepeatsPage.Parser.ParseFrom(each.Reply.Result.Span))];
    }

    private async ValueTask OrderAsync(EntityRequest order, CancellationToken cancellation)
    {
        Reply<ReadOnlyMemory<byte>> verdict;
        do
        {
            verdict = await caller.AskShardAsync(order, Timeout, cancellation).ConfigureAwait(false);
        }
        while (verdict.Result.Span is [(byte)Verdict.Conflict]);
    }
}
