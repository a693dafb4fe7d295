using System.Buffers.Text;
using System.Runtime.CompilerServices;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Watches;

/// <summary>
/// Notes the end of the change feed, lists the states that have not changed since, and follows the feed from there. So no state comes twice or goes back.
/// A token is a feed offset, during the listing the last listed key, the offset's history, and the id of the cluster, which a restore changes.
/// </summary>
/// <param name="watched">"type/", or one entity's key.</param>
/// <param name="prefix">Null for one entity.</param>
internal sealed class EntityWatch(EntityClient entities, ByteString watched, ByteString? prefix, string? token, ReadGate gate)
{
    private static readonly TimeSpan PauseWithoutNotifier = TimeSpan.FromMilliseconds(100);

    private readonly (FeedOffset? Offset, ByteString? ListedThrough) _start = Parse(token?.Split('~')[0]);
    private readonly FeedHistory _history = ParseHistory(token);

    /// <summary>Runs if the one entity does not exist at the start. Every later change is in the feed.</summary>
    public Func<Task>? OnAbsent { get; init; }

    /// <exception cref="RefusedException">The caller may not read the one entity that it watches.</exception>
    public ValueTask RequireAccessAsync(CancellationToken cancellation) =>
        prefix is null ? gate.RequireAsync(watched, cancellation) : ValueTask.CompletedTask;

    /// <summary>Leaves out the entities that a read filter hides, also from the tokens.</summary>
    public async IAsyncEnumerable<(ByteString Key, ByteString State, string Token)> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        (FeedOffset? offset, ByteString? listedThrough) = _start;
        EntityCaller caller = entities.Caller;
        string cluster = caller.Client.GetCore().Cluster is { IsKnown: true } id ? $"~{id}" : "";
        if (offset is not null && !token!.EndsWith(cluster, StringComparison.Ordinal))
        {
            throw ChangeFeedCheck.LostToken();
        }

        ShardMap map = await caller.MapAsync(entities.Timeout, cancellation).ConfigureAwait(false);
        ShardingKind kind = map.Kind;
        var feed = new ReadFeed { Tag = watched, TakesShortPage = true };
        var source = new FeedSource(caller.Client, caller.Space, entities.Timeout, EntityRequests.MaxPageRows)
        {
            Encode = static request => EntityRequests.Encode(new EntityRequest { Feed = request }),
            Range = prefix is null && kind == ShardingKind.Hash
                ? EntityFeedCheck.RangeOf(HashPoint.Of(EntityEnvelope.PlaceOf(watched.Span)))
                : KeyRange.All,
        };
        var check = new ChangeFeedCheck(source, watched, prefix) { Known = NotifierIn(map).History };
        var opening = new FeedReader(source, feed, offset?.With(_history) ?? FeedOffset.Start, isLive: false) { Check = check };
        FeedOffset end = await opening.FindEndAsync(cancellation).ConfigureAwait(false);
        FeedHistory history = end.History;
        offset ??= end;
        (List<(KeyRange Range, UInt128 Position)> positions, string start) = (offset.Segments(), offset.Positions);
        UInt128 PositionOf(ByteString key) =>
            positions.Find(each => each.Range.Contains(kind, EntityEnvelope.PlaceOf(key.Span))).Position;

        while (listedThrough is not null)
        {
            (List<EntityRow> rows, listedThrough) = await ListAsync(listedThrough, cancellation).ConfigureAwait(false);
            foreach (EntityRow row in rows.Where(row => row.ChangedAt <= PositionOf(row.Key) >> 64))
            {
                if (!await MayShowAsync(row.Key, cancellation).ConfigureAwait(false))
                {
                    continue;
                }

                GroupId group = map.Find(EntityEnvelope.PlaceOf(row.Key.Span)).Group;
                FeedAnchor anchor = ChangeFeedCheck.AnchorOf(row.Key, row.ChangedAt, group.Value);
                history = row.ChangedAt == 0 ? history : history.With(anchor);
                yield return (row.Key, row.State, $"{start}.{Base64Url.EncodeToString(row.Key.Span)}~{history}{cluster}");
            }
        }

        var reader = new FeedReader(source, feed, offset.With(history), isLive: true) { Check = check };
        await foreach (FeedEntry change in FollowAsync(reader, cancellation).ConfigureAwait(false))
        {
            if (change.Stream.IsEmpty)
            {
                throw new EntityException(EntityFailure.Cliff, $"Changes of '{watched.ToStringUtf8()}' after this watch's position are no longer kept. Watch again without a token.");
            }

            bool isWatched = prefix is null || change.Stream.Span.StartsWith(prefix.Span);
            if (isWatched && await MayShowAsync(change.Stream, cancellation).ConfigureAwait(false))
            {
                // The reader's own history also has the anchors of entities that a read filter hides.
                offset = reader.Offset;
                history = history.WithAnchorIn(offset.History, EntityFeedCheck.SubjectOf(change.Stream));
                yield return (change.Stream, change.Event.Data, $"{offset.Positions}~{history}{cluster}");
            }
        }
    }

    private static (FeedOffset? Offset, ByteString? ListedThrough) Parse(string? token) => token?.Split('.') switch
    {
        null or [""] => (null, ByteString.Empty),
        [var text] when FeedOffset.TryParse(text, out FeedOffset? offset) => (offset, null),
        [var text, var key] when FeedOffset.TryParse(text, out FeedOffset? offset) && Base64Url.IsValid(key) => (offset, ByteString.CopyFrom(Base64Url.DecodeFromChars(key))),
        _ => throw Malformed(),
    };

    /// <summary>A token of release 0.4.0 has none, and that release passes over it.</summary>
    private static FeedHistory ParseHistory(string? token)
    {
        string text = token?.Split('~') is [_, [FeedHistory.Mark, ..] part, ..] ? part : "";
        return FeedHistory.TryParse(text, out FeedHistory? history) ? history : throw Malformed();
    }

    private static EntityException Malformed() => new(EntityFailure.InvalidRequest, "The token is not one of a watch.");

    /// <exception cref="RefusedException">The caller may no longer read the one entity that it watches.</exception>
    private async ValueTask<bool> MayShowAsync(ByteString key, CancellationToken cancellation)
    {
        await RequireAccessAsync(cancellation).ConfigureAwait(false);
        return prefix is null || await gate.AllowsAsync(key, cancellation).ConfigureAwait(false);
    }

    /// <summary>Makes a pass through the feed whenever the client's notifier has seen a change for this watch.</summary>
    private async IAsyncEnumerable<FeedEntry> FollowAsync(FeedReader reader, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (bool hasNotifierEnded = false; ;)
        {
            ShardMap map = await entities.Caller.MapAsync(entities.Timeout, cancellation).ConfigureAwait(false);
            ChangeNotifier notifier = NotifierIn(map);
            (Interest interest, PassStart? pass) = await notifier
                .SubscribeAsync(prefix ?? watched, prefix is not null, cancellation).ConfigureAwait(false);
            try
            {
                // What has ended the notifier may be a loss, which only the present clocks are sure to show.
                Task beginning = pass is null || hasNotifierEnded
                    ? reader.BeginPassAsync(cancellation)
                    : reader.BeginPassAsync(pass, cancellation);
                await beginning.ConfigureAwait(false);
                while (await reader.TakeAsync(cancellation).ConfigureAwait(false) is { } change)
                {
                    yield return change;
                }

                Wakeup wakeup = await interest.Woken.WaitAsync(cancellation).ConfigureAwait(false);
                reader.SkipTo(wakeup.QuietThrough);
                hasNotifierEnded = wakeup.HasNotifierEnded;
                if (hasNotifierEnded)
                {
                    await entities.Caller.Runtime.DelayAsync(PauseWithoutNotifier, entities.Caller.Clock, cancellation).ConfigureAwait(false);
                }
            }
            finally
            {
                notifier.Unsubscribe(interest);
            }
        }
    }

    private ChangeNotifier NotifierIn(ShardMap map)
    {
        KeyRange range = prefix is null ? map.Find(EntityEnvelope.PlaceOf(watched.Span)).Range : KeyRange.All;
        return entities.Caller.NotifierOf(watched, range);
    }

    private async Task<(List<EntityRow> Rows, ByteString? Next)> ListAsync(ByteString after, CancellationToken cancellation)
    {
        if (prefix is not null)
        {
            // What an undecided transaction writes will be in the feed.
            var scan = new Scan { Prefix = prefix, After = after, Limit = EntityRequests.MaxPageRows, PassesLocks = true };
            return await new EntityScan(entities.Caller, entities.Timeout).ReadAsync(scan, cancellation)
                .ConfigureAwait(false);
        }

        EntityRow row = await entities.Caller.LoadAsync(watched, entities.Timeout, cancellation).ConfigureAwait(false);
        if (row.Version == 0 && OnAbsent is not null)
        {
            await OnAbsent().ConfigureAwait(false);
        }

        row.Key = watched;
        return (after.IsEmpty && row.Version != 0 ? [row] : [], null);
    }
}
