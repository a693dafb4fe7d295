using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>The queues, running calls and dead letters of some shards of the entities, as <c>actorphysics outbox</c> reads them.</summary>
/// <param name="gap">Why a shard is missing; null if none is.</param>
internal sealed class OwedSurvey(OutboxPage[] pages, string? gap)
{
    private const int MaxReadPerShard = 50;
    private const int MaxListed = 10;

    private NodeId[] AnsweringNodes { get; init; } = [];

    private IEnumerable<DeadEffect> Dead => pages.SelectMany(page => page.Dead).OrderByDescending(dead => dead.GivenUpAt);

    /// <param name="owner">The key of the entity whose running calls are wanted; empty for all.</param>
    public static async Task<OwedSurvey> ReadAsync(EntityShards shards, IEnumerable<Shard> chosen, string owner = "")
    {
        byte[] query = OutboxCodec.EncodeQuery(MaxReadPerShard, owner);
        PeerAnswer[] answers = await Task.WhenAll(
            chosen.DistinctBy(shard => shard.Group).Select(shard => shards.AskAsync(shard, RequestKind.ReadOutbox, query))).ConfigureAwait(false);
        List<OutboxPage> pages = [];
        string? trouble = null;
        foreach (PeerAnswer answer in answers)
        {
            if (answer.IsDone && OutboxPage.TryDecode(answer.Result.Span, out OutboxPage? page))
            {
                pages.Add(page);
            }
            else
            {
                trouble = answer.Detail;
            }
        }

        string? missing = trouble is null ? null : $"{answers.Length - pages.Count} shard(s) are left out: {trouble}.";
        return new OwedSurvey([.. pages], missing) { AnsweringNodes = shards.AnsweringNodes };
    }

    public Listing<QueueRow> ListQueues() => new(
        [.. QueueStatus.Sum(pages.SelectMany(page => page.Queues)).Select(queue => GroupReader.RowOf(queue, pages))],
        gap);

    public Listing<RunningRow> ListRunning()
    {
        RunningRow[] rows = [.. pages.SelectMany(page => page.Running).OrderByDescending(call => call.AgeMs).Take(MaxReadPerShard).Select(RowOf)];
        return new(rows, gap ?? (rows.Length == MaxReadPerShard ? "There may be more. 'actorphysics outbox' lists them." : null));
    }

    public Listing<DeadLetterRow> ListDead()
    {
        DeadLetterRow[] rows = [.. Dead.Take(MaxListed).Select(RowOf)];
        long more = pages.Sum(page => page.DeadCount) - rows.Length;
        return new(rows, gap ?? (more > 0 ? $"There are {more} more. 'actorphysics outbox --dead' lists them." : null));
    }

    /// <summary>A shard does not index its dead letters by entity, so only those that were read are searched.</summary>
    public Listing<DeadLetterRow> ListDeadOf(EntityName owner)
    {
        string? cut = pages.Any(page => page.DeadCount > page.Dead.Length)
            ? $"Only the shard's first {MaxReadPerShard} dead letters were searched. 'actorphysics outbox --dead' lists more."
            : null;
        return new([.. Dead.Select(RowOf).Where(row => row.Owner == owner)], gap ?? cut);
    }

    private RunningRow RowOf(ListedAttempt call) => new(
        StoredText.NameOf(Encoding.UTF8.GetBytes(call.Owner)),
        call.Destination,
        call.Request,
        call.Node.ToString(),
        IsNodeSilent: !AnsweringNodes.Contains(call.Node),
        call.Attempt,
        call.AgeMs / 1000);

    private static DeadLetterRow RowOf(DeadEffect dead) => new(
        dead.Effect.Id.ToString(),
        dead.Effect.Owner is { } owner ? StoredText.NameOf(owner.Bytes) : null,
        OwedQueues.Of(dead.Effect),
        dead.Attempts,
        dead.GivenUpAt.UnixMilliseconds,
        dead.Reason);
}
