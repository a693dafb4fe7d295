using System.Runtime.CompilerServices;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using ActorPhysics.Wire.Space;
using Google.Protobuf;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// Reads one feed of all shards. Each pass notes the shards' clocks, then merges their entries up to those clocks by position.
/// docs/design/streams.md says why this skips nothing while shards change.
/// </summary>
internal sealed class FeedReader(FeedSource source, ReadFeed feed, FeedOffset after, bool isLive)
{
    private readonly ChangeWatch _watch = new(source.Client, isLive);
    private ShardingKind _kind;

    // Invariant: in order, and together they cover the key space.
    private Cursor[] _cursors = [.. after.Segments().Select(each => new Cursor(each.Range, each.Position, each.Position, End: null))];
    private KeyRange[]? _ranges;
    private ShardReply[] _clocks = [];
    private bool _hasReportedLoss;
    private FeedHistory _history = after.History;

    /// <summary>Resumes the feed after the entry that was returned last.</summary>
    public FeedOffset Offset =>
        new(_ranges ??= Array.ConvertAll(_cursors, cursor => cursor.Range), Array.ConvertAll(_cursors, cursor => cursor.Position))
        {
            History = _history,
        };

    /// <summary>Ends the reading if the history is no longer the one that was followed. Null for a position that the cluster keeps.</summary>
    public FeedCheck? Check { get; init; }

    /// <summary>Whether the reading fails once it meets a second shard. Until then, positions only rise.</summary>
    public bool NeedsOneShard { get; init; }

    /// <summary>Is called once if the offset has a clock that its shard never showed, with the last clock before it that the shard did show.</summary>
    public Action<ulong>? OnLostOffset { get; init; }

    /// <summary>The pass that has begun last.</summary>
    public PassStart Pass => new(_clocks, _history);

    public async Task<FeedOffset> FindEndAsync(CancellationToken cancellation)
    {
        await BeginPassAsync(cancellation).ConfigureAwait(false);
        return OffsetAt(cursor => cursor.End).With(_history);
    }

    public async IAsyncEnumerable<FeedEntry> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            await BeginPassAsync(cancellation).ConfigureAwait(false);
            bool hadNews = false;
            while (await TakeAsync(cancellation).ConfigureAwait(false) is { } entry)
            {
                hadNews = true;
                yield return entry;
            }

            if (!isLive)
            {
                yield break;
            }

            await WaitAsync(hadNews, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The next entry; null at the end of a pass.</summary>
    public async ValueTask<FeedEntry?> TakeAsync(CancellationToken cancellation)
    {
        FeedEntry? entry = (await NextCursorAsync(cancellation).ConfigureAwait(false))?.Take();
        if (entry is not null && Check?.AnchorOf(entry) is { } anchor)
        {
            _history = _history.With(anchor);
        }

        return entry;
    }

    /// <summary>After a pass: ends when another one may find something.</summary>
    /// <inheritdoc cref="ChangeWatch.WaitAsync"/>
    public Task WaitAsync(bool hadNews, CancellationToken cancellation) =>
        _watch.WaitAsync(_clocks.Select(shard => shard.Known), hadNews, cancellation);

    /// <summary>After a pass: moves on, where the offset is further. The caller knows that the feed has nothing for it in between.</summary>
    public void SkipTo(FeedOffset offset) => Replace(
        from own in _cursors
        from other in own.End is null ? [(own.Range, own.Position)] : offset.Segments()
        let shared = own.Range.Intersect(other.Range)
        where shared is not null
        let position = UInt128.Max(own.Position, other.Position)
        select new Cursor(shared.Value, position, position, End: null));

    /// <summary>The entry that <see cref="ReadAsync"/> returns next; null at the end of a pass.</summary>
    public async ValueTask<FeedEntry?> PeekAsync(CancellationToken cancellation)
    {
        Cursor? next = await NextCursorAsync(cancellation).ConfigureAwait(false);
        return next?.Page.Peek();
    }

    public async Task BeginPassAsync(CancellationToken cancellation)
    {
        ShardReply[] clocks = await AskAsync(source.Range, new StreamRequest { ReadClock = true }, cancellation).ConfigureAwait(false);
        if (NeedsOneShard && clocks.Length > 1)
        {
            // The client may have learned of a merge only by asking, and then has an answer for each former shard.
            clocks = await AskAsync(source.Range, new StreamRequest { ReadClock = true }, cancellation).ConfigureAwait(false);
        }

        await BeginPassAsync(clocks, cancellation).ConfigureAwait(false);
    }

    /// <summary>Begins a pass that reaches as far as another reader's, and perhaps not to the present.</summary>
    public Task BeginPassAsync(PassStart other, CancellationToken cancellation)
    {
        ShardReply[] clocks = [.. other.Clocks.Select(shard => shard.BorrowFor(source.Range)).OfType<ShardReply>()];
        bool isCovered = clocks is [var first, ..] && first.Range.From == source.Range.From
            && clocks[^1].Range.To == source.Range.To;
        return isCovered ? BeginPassAsync(clocks, cancellation) : BeginPassAsync(cancellation);
    }

    private async Task BeginPassAsync(ShardReply[] clocks, CancellationToken cancellation)
    {
        _kind = (await source.Space.KnownMapAsync(source.Timeout, cancellation).ConfigureAwait(false)).Kind;
        if (!_cursors[0].Range.Fits(_kind))
        {
            throw new ArgumentException($"The offset is not of space '{source.Space.Space}', which is sharded differently.");
        }

        (KeyRange? Range, ulong? End)[] parts =
        [
            (source.Range.From is { } first ? KeyRange.TryCreate(null, first) : null, null),
            .. clocks.Select(shard => ((KeyRange?)shard.Range, (ulong?)shard.Reply.Clock)),
            (source.Range.To is { } last ? KeyRange.TryCreate(last, null) : null, null),
        ];
        Replace(
            from segment in Offset.Segments()
            from part in parts
            let shared = part.Range?.Intersect(segment.Range)
            where shared is not null
            select new Cursor(shared.Value, segment.Position, segment.Position, part.End));
        _clocks = clocks;
        ReportLostOffset();
        if (Check is { } check)
        {
            ShardAnswer[] answers = Array.ConvertAll(clocks, shard => shard.Answer);
            _history = await _watch.AskAsync(() => check.ConfirmAsync(Offset, answers, cancellation), cancellation).ConfigureAwait(false)
                ?? throw check.Loss(OffsetAt(StartOfGapAt));
        }
    }

    private static UInt128 PositionOf(FeedEntry entry) => new(entry.Clock, entry.Group);

    private static UInt128 After(ulong clock) => new(clock, ulong.MaxValue);

    private static UInt128 EndOf(StreamReply page) =>
        page.HasMore ? PositionOf(page.Entries[^1]) : After(page.PassedClock != 0 ? page.PassedClock : page.Clock);

    /// <param name="clockOf">Null keeps the cursor's position.</param>
    private FeedOffset OffsetAt(Func<Cursor, ulong?> clockOf) => new(
        Array.ConvertAll(_cursors, cursor => cursor.Range),
        Array.ConvertAll(_cursors, cursor => clockOf(cursor) is { } clock ? After(clock) : cursor.Position));

    /// <summary>Null unless the cursor has a clock that its shard never showed.</summary>
    private ulong? StartOfGapAt(Cursor cursor) =>
        Array.Find(_clocks, shard => shard.Range.Intersect(cursor.Range) is not null)
            ?.StartOfGapAt((ulong)(cursor.Position >> 64), withEpochGaps: Check is not { AnchorsSuffice: true } || _history.IsUnknown);

    private void ReportLostOffset()
    {
        if ((OnLostOffset is null && Check is null) || _hasReportedLoss || _cursors.Min(StartOfGapAt) is not { } kept)
        {
            return;
        }

        if (OnLostOffset is null)
        {
            throw Check!.Loss(OffsetAt(StartOfGapAt));
        }

        _hasReportedLoss = true;
        OnLostOffset(kept);
    }

    private async ValueTask<Cursor?> NextCursorAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        while (Array.Exists(_cursors, cursor => cursor.NeedsPage))
        {
            Cursor[][] filled = await Task.WhenAll(_cursors.Select(cursor => FillAsync(cursor, cancellation))).ConfigureAwait(false);
            Replace(filled.SelectMany(cursors => cursors));
        }

        return _cursors.Where(cursor => cursor.Page.Count > 0).MinBy(cursor => PositionOf(cursor.Page.Peek()));
    }

    /// <summary>Returns one cursor for each shard that owns a part of the range by now.</summary>
    private async Task<Cursor[]> FillAsync(Cursor cursor, CancellationToken cancellation)
    {
        if (!cursor.NeedsPage)
        {
            return [cursor];
        }

        var query = new ReadFeed(feed) { AfterClock = (ulong)(cursor.Fetched >> 64), AfterGroup = (ulong)cursor.Fetched, ThroughClock = cursor.End!.Value, Limit = source.PageSize };
        ShardReply[] pages = await ReadPagesAsync(cursor.Range, query, cancellation).ConfigureAwait(false);
        if (Array.Exists(pages, page => page.Reply.HasCliffsByRange))
        {
            query.Range = SpaceMapping.ToMessage(cursor.Range);
            pages = await ReadPagesAsync(cursor.Range, query, cancellation).ConfigureAwait(false);
        }

        return Array.ConvertAll(pages, page =>
            new Cursor(page.Range, cursor.Fetched, EndOf(page.Reply), page.Reply.Clock)
            {
                // After a merge the shard also answers for the ranges of other cursors. An entry without a stream is about the whole shard.
                Page = new(page.Reply.Entries.Where(entry => entry.Stream.IsEmpty || IsIn(page.Range, entry.Stream))),
            });
    }

    private bool IsIn(KeyRange range, ByteString stream) => range.Contains(
        _kind, source.Space.Space == EntityEnvelope.Name ? EntityEnvelope.PlaceOf(stream.Span) : stream.Span);

    private Task<ShardReply[]> ReadPagesAsync(KeyRange range, ReadFeed query, CancellationToken cancellation) =>
        AskAsync(range, new StreamRequest { ReadFeed = query }, cancellation);

    private async Task<ShardReply[]> AskAsync(KeyRange range, StreamRequest request, CancellationToken cancellation)
    {
        byte[] query = source.Encode(request);
        IReadOnlyList<ShardAnswer> answers =
            await _watch.AskAsync(() => source.Space.ReadShardsAsync(range, query, ReadLevel.Strong, source.Timeout, cancellation), cancellation).ConfigureAwait(false);
        return [.. answers.Select(answer => new ShardReply(answer, query, StreamMapping.Decode(request, answer.Reply)))];
    }

    private void Replace(IEnumerable<Cursor> cursors)
    {
        (_cursors, _ranges) = (cursors.ToArray(), null);
        if (NeedsOneShard && _cursors.Length > 1)
        {
            throw new NotSupportedException($"Sequence offsets need one shard, and the space '{source.Space.Space}' has {_cursors.Length}. Merge them, or use vector offsets.");
        }
    }

    /// <summary>The progress of a pass in one key range.</summary>
    /// <param name="Taken">The position through which entries were returned.</param>
    /// <param name="Fetched">The position through which entries were returned or are in the page.</param>
    /// <param name="End">The clock at which the pass ends; null outside the source's range.</param>
    private sealed record Cursor(KeyRange Range, UInt128 Taken, UInt128 Fetched, ulong? End)
    {
        public UInt128 Taken { get; private set; } = Taken;

        public Queue<FeedEntry> Page { get; init; } = [];

        public UInt128 Position => Page.Count == 0 ? Fetched : Taken;

        public bool NeedsPage => Page.Count == 0 && End is { } end && Fetched < After(end);

        public FeedEntry Take()
        {
            Taken = PositionOf(Page.Peek());
            return Page.Dequeue();
        }
    }
}
