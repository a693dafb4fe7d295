using System.Runtime.CompilerServices;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using static ActorPhysics.Client.Streams.StreamMapping;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// A thread-safe client of a space that runs the built-in <c>stream</c> machine. Reads are linearizable, and tasks end as those of
/// <see cref="SpaceClient"/>. A request beyond the <see cref="StreamLimits"/> is not sent, and throws <see cref="ArgumentException"/>.
/// See docs/engine/streams.md.
/// </summary>
public sealed class StreamClient(ActorPhysicsClient client, string space)
{
    public SpaceClient Space { get; } = new(client, space);

    /// <summary>The timeout of each request; null for <see cref="ClientOptions.RequestTimeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>How many events an enumeration fetches from a shard at a time; 0 for <see cref="StreamLimits.MaxPageEvents"/>.</summary>
    public int PageSize { get; init; }

    internal ActorPhysicsClient Client { get; } = client;

    internal FeedSource Feeds => new(Client, Space, Timeout, PageSize);

    /// <summary>Returns the limit that an append would break, or null.</summary>
    public static string? ValidateAppend(string stream, IReadOnlyList<NewEvent> events)
    {
        try
        {
            AppendEncoding.ToCommand(Utf8(stream).Span, events, default);
            return null;
        }
        catch (ArgumentException invalid)
        {
            return invalid.Message;
        }
    }

    /// <summary>Appends one event and returns its sequence number.</summary>
    /// <param name="expectedSequence">What the stream's last sequence number must be; 0 for a new stream.</param>
    /// <exception cref="StreamConflictException">It is another one.</exception>
    public Task<long> AppendAsync(string stream, ReadOnlyMemory<byte> data, long? expectedSequence = null, CancellationToken cancellation = default) =>
        AppendAsync(stream, [new NewEvent(data)], new AppendOptions { ExpectedSequence = expectedSequence }, cancellation);

    /// <summary>Appends all events or none, and returns the last one's sequence number. Concurrent appends are applied in any order.</summary>
    /// <exception cref="StreamConflictException">The stream is not at the expected number, or already past an event's own number.</exception>
    /// <exception cref="StreamFencedException">The stream has another epoch.</exception>
    public async Task<long> AppendAsync(string stream, IReadOnlyList<NewEvent> events, AppendOptions options = default, CancellationToken cancellation = default)
    {
        ByteString name = Utf8(stream);
        return LastSequenceOf(name, await Space.WriteAsync(name.Memory, AppendEncoding.ToCommand(name.Span, events, options), Timeout, cancellation).ConfigureAwait(false));
    }

    /// <summary>Raises the stream's epoch. An append under an earlier epoch is either part of the returned state, or will never be stored.</summary>
    /// <param name="pin">See <see cref="AppendOptions.Pin"/>.</param>
    public async Task<StreamInfo> FenceAsync(string stream, bool pin = false, CancellationToken cancellation = default) =>
        ToInfo((await WriteAsync(new() { Stream = Utf8(stream), Fence = new() { Pin = pin } }, cancellation).ConfigureAwait(false)).Head);

    /// <summary>
    /// Deletes the events through a number, or through the last one if that is lower. They leave the feeds without a cliff. Many events are deleted in
    /// steps, oldest first, so a call that fails may have deleted some.
    /// </summary>
    /// <param name="epoch">See <see cref="AppendOptions.Epoch"/>.</param>
    public async Task<StreamInfo> DeleteThroughAsync(string stream, long sequence, long? epoch = null, CancellationToken cancellation = default)
    {
        var request = new StreamRequest { Stream = Utf8(stream), Delete = epoch is { } own ? new() { Through = sequence, Epoch = own } : new() { Through = sequence } };
        StreamReply reply;
        do
        {
            reply = await WriteAsync(request, cancellation).ConfigureAwait(false);
            request.Delete.Through = Math.Min(request.Delete.Through, reply.Head.LastSequence);
        }
        while (reply.HasMore);
        return ToInfo(reply.Head);
    }

    /// <summary>Replaces the stream's retention. It applies to the stored events too.</summary>
    /// <exception cref="RequestRefusedException">The stream is pinned.</exception>
    public async Task<StreamInfo> SetRetentionAsync(string stream, StreamRetention retention, CancellationToken cancellation = default) =>
        ToInfo((await WriteAsync(new() { Stream = Utf8(stream), SetRetention = ToPolicy(retention) }, cancellation).ConfigureAwait(false)).Head);

    public async Task<StreamInfo> DescribeAsync(string stream, CancellationToken cancellation = default) =>
        ToInfo((await QueryAsync(new() { Stream = Utf8(stream), Describe = true }, cancellation).ConfigureAwait(false)).Head);

    /// <summary>Reads one page of a stream.</summary>
    /// <param name="from">The first sequence number; null for the oldest event that is kept.</param>
    /// <param name="to">The last sequence number, inclusive.</param>
    /// <param name="limit">At most so many events; 0 for <see cref="StreamLimits.MaxPageEvents"/>.</param>
    /// <param name="skipDeleted">Passes over events that were deleted on request. What retention took is still a cliff.</param>
    /// <exception cref="StreamCliffException">Events of the range are gone.</exception>
    internal async Task<StreamPage> ReadPageAsync(
        string stream, long? from = null, long to = long.MaxValue, int limit = 0, bool skipDeleted = false, CancellationToken cancellation = default)
    {
        StreamReply reply = await QueryAsync(new() { Stream = Utf8(stream), Read = ToRead(from, to, limit, skipDeleted) }, cancellation).ConfigureAwait(false);
        return new StreamPage([.. reply.Events.Select(each => ToEvent(stream, each))], ToInfo(reply.Head), reply.HasMore);
    }

    /// <summary>Reads a stream to where it ended when the enumeration began.</summary>
    /// <inheritdoc cref="ReadPageAsync"/>
    public IAsyncEnumerable<StreamEvent> ReadAsync(string stream, long? from = null, long to = long.MaxValue, bool skipDeleted = false, CancellationToken cancellation = default) =>
        EnumerateAsync(stream, ToRead(from, to, PageSize, skipDeleted), isLive: false, cancellation);

    /// <summary>Reads a stream and waits for new events, until it reaches <paramref name="to"/>. After its first answer it waits out any outage.</summary>
    /// <inheritdoc cref="ReadPageAsync"/>
    public IAsyncEnumerable<StreamEvent> FollowAsync(string stream, long? from = null, long to = long.MaxValue, bool skipDeleted = false, CancellationToken cancellation = default) =>
        EnumerateAsync(stream, ToRead(from, to, PageSize, skipDeleted), isLive: true, cancellation);

    /// <summary>Opens a named consumer and fences the earlier one of that name.</summary>
    /// <param name="from">The next event to read. Null keeps the stored position; a new consumer then starts at the oldest event that is kept.</param>
    public async Task<StreamConsumer> OpenConsumerAsync(string stream, string name, long? from = null, CancellationToken cancellation = default)
    {
        var open = new OpenConsumer { Name = Utf8(name) };
        if (from is { } next)
        {
            open.Position = next > 0 ? next - 1 : next;
        }

        return new StreamConsumer(this, stream, (await WriteAsync(new() { Stream = Utf8(stream), OpenConsumer = open }, cancellation).ConfigureAwait(false)).Consumers[0]);
    }

    /// <summary>Forgets a consumer and fences it. Returns false if there is none of that name.</summary>
    public async Task<bool> DeleteConsumerAsync(string stream, string name, CancellationToken cancellation = default) =>
        (await WriteAsync(new() { Stream = Utf8(stream), DeleteConsumer = Utf8(name) }, cancellation).ConfigureAwait(false)).Consumers.Count > 0;

    /// <summary>Lists a stream's consumers by name, with their lag.</summary>
    public async IAsyncEnumerable<ConsumerInfo> ListConsumersAsync(string stream, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var request = new StreamRequest { Stream = Utf8(stream), ListConsumers = new() };
        StreamReply reply;
        do
        {
            reply = await QueryAsync(request, cancellation).ConfigureAwait(false);
            StreamInfo info = ToInfo(reply.Head);
            foreach (ConsumerRecord each in reply.Consumers)
            {
                request.ListConsumers.After = each.Name;
                yield return new ConsumerInfo(each.Name.ToStringUtf8(), each.Position, info.LastSequence - each.Position, each.Position + 1 < info.FirstSequence);
            }
        }
        while (reply.HasMore);
    }

    /// <summary>Lists the streams that ever had an event, oldest first.</summary>
    public IAsyncEnumerable<string> ListAsync(CancellationToken cancellation = default) => EnumerateNamesAsync(isLive: false, cancellation);

    /// <summary>As <see cref="ListAsync"/>, then waits for new streams.</summary>
    public IAsyncEnumerable<string> FollowNamesAsync(CancellationToken cancellation = default) => EnumerateNamesAsync(isLive: true, cancellation);

    /// <summary>Reads the events of all streams that were appended before the enumeration began. Each stream's events come in order.</summary>
    /// <param name="tag">Only the events with this tag; null for all.</param>
    /// <param name="after">The offset of the last event that was processed; null for the start.</param>
    /// <param name="onCliff">Is told where retention took events, and the feed goes on. If null, the exception is thrown instead.</param>
    /// <exception cref="FeedOffsetLostException">The space no longer has the history that the offset comes from.</exception>
    public IAsyncEnumerable<FeedEvent> ReadFeedAsync(
        string? tag = null, FeedOffset? after = null, Action<StreamCliffException>? onCliff = null, CancellationToken cancellation = default) =>
        EnumerateFeedAsync(tag, after, onCliff, onLostOffset: null, isLive: false, cancellation);

    /// <summary>As <see cref="ReadFeedAsync"/>, then waits for new events. After its first answer it waits out any outage.</summary>
    /// <inheritdoc cref="ReadFeedAsync"/>
    public IAsyncEnumerable<FeedEvent> FollowFeedAsync(
        string? tag = null, FeedOffset? after = null, Action<StreamCliffException>? onCliff = null, CancellationToken cancellation = default) =>
        EnumerateFeedAsync(tag, after, onCliff, onLostOffset: null, isLive: true, cancellation);

    /// <summary>Returns the offset after all events appended so far, for any feed.</summary>
    public Task<FeedOffset> FeedEndAsync(CancellationToken cancellation = default) =>
        new FeedReader(Feeds, new ReadFeed(), FeedOffset.Start, isLive: false) { Check = new StreamFeedCheck(Feeds) }.FindEndAsync(cancellation);

    /// <summary>Stores bytes beside a stream, such as a part of a snapshot. Blobs move with their stream; feeds and retention ignore them.</summary>
    public async Task PutBlobAsync(string stream, string key, ReadOnlyMemory<byte> data, CancellationToken cancellation = default) =>
        await WriteAsync(new() { Stream = Utf8(stream), PutBlob = new() { Key = Utf8(key), Data = UnsafeByteOperations.UnsafeWrap(data) } }, cancellation).ConfigureAwait(false);

    /// <summary>Returns null if there is no such blob.</summary>
    public async Task<ReadOnlyMemory<byte>?> GetBlobAsync(string stream, string key, CancellationToken cancellation = default)
    {
        StreamReply reply = await QueryAsync(new() { Stream = Utf8(stream), GetBlob = Utf8(key) }, cancellation).ConfigureAwait(false);
        return reply.HasBlob ? reply.Blob.Memory : default(ReadOnlyMemory<byte>?);
    }

    /// <summary>Lists the keys of a stream's blobs in the order of their UTF-8 bytes.</summary>
    public async IAsyncEnumerable<string> ListBlobsAsync(string stream, string prefix = "", [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var request = new StreamRequest { Stream = Utf8(stream), ListBlobs = new() { Prefix = Utf8(prefix) } };
        StreamReply reply;
        do
        {
            reply = await QueryAsync(request, cancellation).ConfigureAwait(false);
            foreach (ByteString key in reply.Names)
            {
                request.ListBlobs.After = key;
                yield return key.ToStringUtf8();
            }
        }
        while (reply.HasMore);
    }

    /// <summary>Deletes the blobs whose keys start with the prefix, in the order of their keys. A call that fails may have deleted some.</summary>
    public async Task DeleteBlobsAsync(string stream, string prefix, CancellationToken cancellation = default)
    {
        StreamReply reply;
        do
        {
            reply = await WriteAsync(new() { Stream = Utf8(stream), DeleteBlobs = Utf8(prefix) }, cancellation).ConfigureAwait(false);
        }
        while (reply.HasMore);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    internal async ValueTask<StreamReply> WriteAsync(StreamRequest request, CancellationToken cancellation) =>
        Decode(request, await Space.WriteAsync(request.Stream.Memory, Encode(request), Timeout, cancellation).ConfigureAwait(false));

    internal async IAsyncEnumerable<StreamEvent> EnumerateAsync(string stream, ReadEvents first, bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ReadEvents read = first.Clone();
        var request = new StreamRequest { Stream = Utf8(stream), Read = read };
        var watch = new ChangeWatch(Client, isLive);
        while (true)
        {
            Reply<ReadOnlyMemory<byte>> reply = await watch.AskAsync(() => SendQueryAsync(request, cancellation).AsTask(), cancellation).ConfigureAwait(false);
            StreamReply page = Decode(request, reply);
            foreach (EventRecord each in page.Events)
            {
                cancellation.ThrowIfCancellationRequested();
                yield return ToEvent(stream, each);
            }

            read.From = Math.Max(read.From, (page.HasMore ? page.Events[^1].Sequence : page.Head.LastSequence) + 1);
            read.To = isLive ? read.To : Math.Min(read.To, page.Head.LastSequence);
            if (read.From > read.To)
            {
                yield break;
            }

            if (!page.HasMore)
            {
                // Until the stream changes, the next page is this one without its events. One event is enough for the leader to see a difference.
                bool hadNews = page.Events.Count > 0;
                page.Events.Clear();
                var next = new StreamRequest(request) { Read = { Limit = 1 } };
                await watch.WaitAsync([new KnownAnswer(reply.Frontier.Group, Scope: null, next.ToByteString(), page.ToByteString())], hadNews, cancellation).ConfigureAwait(false);
            }
        }
    }

    private async Task<StreamReply> QueryAsync(StreamRequest request, CancellationToken cancellation) =>
        Decode(request, await SendQueryAsync(request, cancellation).ConfigureAwait(false));

    private ValueTask<Reply<ReadOnlyMemory<byte>>> SendQueryAsync(StreamRequest request, CancellationToken cancellation) =>
        Space.ReadAsync(request.Stream.Memory, Encode(request), ReadLevel.Strong, Timeout, cancellation);

    private async IAsyncEnumerable<string> EnumerateNamesAsync(bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (FeedEntry entry in new FeedReader(Feeds, new ReadFeed { Names = true }, FeedOffset.Start, isLive).ReadAsync(cancellation).ConfigureAwait(false))
        {
            yield return entry.Stream.ToStringUtf8();
        }
    }

    internal async IAsyncEnumerable<FeedEvent> EnumerateFeedAsync(
        string? tag, FeedOffset? after, Action<StreamCliffException>? onCliff, Action<ulong>? onLostOffset, bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var reader = new FeedReader(Feeds, tag is null ? new ReadFeed() : new ReadFeed { Tag = Utf8(tag) }, after ?? FeedOffset.Start, isLive)
        {
            Check = new StreamFeedCheck(Feeds),
            OnLostOffset = onLostOffset,
        };
        onCliff ??= cliff => throw cliff;
        await foreach (FeedEntry entry in reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            string stream = entry.Stream.ToStringUtf8();
            if (entry.Event is { } record)
            {
                yield return new FeedEvent(ToEvent(stream, record), reader.Offset);
            }
            else
            {
                onCliff(new StreamCliffException(stream, 1, entry.TrimmedSequence, wasDeleted: false) { ResumeOffset = reader.Offset });
            }
        }
    }
}
