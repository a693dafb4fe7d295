using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Sends the <see cref="PutBackStep"/>s of one run of an import. Thread-safe.</summary>
/// <param name="digest">See <see cref="Replacement.Digest"/>.</param>
internal sealed class FrozenEntities(EntityCaller caller, ulong digest = 0)
{
    private const int PageBytes = 128 * 1024;

    private static readonly TimeSpan ThawPause = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private ulong _latestTime;

    /// <summary>It is never the id of a restore, or that of the work which release 0.6.0 has left in doubt.</summary>
    public ulong Id { get; } = caller.Runtime.NextId() | 2;

    public ulong Digest => digest;

    /// <summary>See <see cref="Replacement.UndoneBefore"/>. Read it once all are frozen.</summary>
    public ulong UndoneBefore => _latestTime + (2 * ClockSkew.MaxMs) + 1;

    /// <summary>
    /// Lets an entity run again, as soon as its replacement is whole. Another import's entity stays frozen.
    /// </summary>
    public static async Task ThawAsync(
        EntityCaller caller, ByteString key, ulong import, CancellationToken cancellation)
    {
        var thaw = new PutBackStep { Id = import, Thaw = true };
        while (await SendAsync(caller, key, thaw, cancellation).ConfigureAwait(false) is { IsFrozen: true } status
            && status.Holder == import)
        {
            await Task.Delay(ThawPause, caller.Clock, cancellation).ConfigureAwait(false);
        }
    }

    public Task<PutBackStatus> ReadStatusAsync(ByteString key, CancellationToken cancellation) =>
        AskAsync(caller, new EntityRequest { Key = key, PutBackStatus = true }, PutBackStatus.Parser, cancellation);

    /// <summary>Takes the entity over from any other import, and returns its pending calls and messages.</summary>
    public async Task<List<OwedItem>> FreezeAsync(ByteString key, CancellationToken cancellation)
    {
        var status = new PutBackStatus();
        while (status.Holder != Id)
        {
            var freeze = new PutBackStep { Id = Id, Freeze = status.Holder };
            status = await SendAsync(caller, key, freeze, cancellation).ConfigureAwait(false);
        }

        lock (_lock)
        {
            _latestTime = Math.Max(_latestTime, status.Time);
        }

        List<OwedItem> pending = [];
        for (ByteString? from = status.HasPending ? ByteString.Empty : null; from is not null;)
        {
            var query = new EntityRequest { Key = key, PendingFrom = from };
            OwnedWork page = await AskAsync(caller, query, OwnedWork.Parser, cancellation).ConfigureAwait(false);
            pending.AddRange(page.Rows.Select(static row => row.Pending));
            from = page.Next.IsEmpty ? null : page.Next;
        }

        return pending;
    }

    /// <summary>A page that the shard has already changes nothing, so this may be repeated.</summary>
    public async Task StageAsync(EntityLine line, CancellationToken cancellation)
    {
        uint number = 0;
        foreach (StagedPage page in PagesOf(line.Contents!))
        {
            page.Number = ++number;
            await SendAsync(caller, line.Key, new PutBackStep { Id = Id, Page = page }, cancellation)
                .ConfigureAwait(false);
        }
    }

    public static IEnumerable<StagedPage> PagesOf(EntityContents contents)
    {
        foreach (CollectionEdits collection in contents.Collections)
        {
            foreach (List<Item> items in Split(collection.Items, static item => item.CalculateSize()))
            {
                var edits =
                    new CollectionEdits { Name = collection.Name, IsList = collection.IsList, Items = { items } };
                yield return new StagedPage { Items = edits };
            }
        }

        IEnumerable<ByteString> work = (contents.Timers ?? []).Select(static timer => new OwnedRow { Timer = timer })
            .Concat(contents.Work.Rows)
            .Select(static row => row.ToByteString());
        foreach (List<ByteString> rows in Split(work, static row => row.Length))
        {
            yield return new StagedPage { Work = { rows } };
        }
    }

    private static IEnumerable<List<T>> Split<T>(IEnumerable<T> rows, Func<T, int> bytesOf)
    {
        List<T> page = [];
        int bytes = 0;
        foreach (T row in rows)
        {
            if (page.Count > 0 && (page.Count == EntityRequests.MaxPageRows || bytes + bytesOf(row) > PageBytes))
            {
                yield return page;
                page = [];
                bytes = 0;
            }

            page.Add(row);
            bytes += bytesOf(row);
        }

        if (page.Count > 0)
        {
            yield return page;
        }
    }

    private static Task<PutBackStatus> SendAsync(
        EntityCaller caller, ByteString key, PutBackStep step, CancellationToken cancellation) =>
        AskAsync(caller, new EntityRequest { Key = key, PutBackStep = step }, PutBackStatus.Parser, cancellation);

    private static async Task<T> AskAsync<T>(
        EntityCaller caller, EntityRequest request, MessageParser<T> parser, CancellationToken cancellation)
        where T : IMessage<T>
    {
        TimeSpan timeout = caller.Client.Options.RequestTimeout;
        return parser.ParseFrom(
            (await caller.AskShardAsync(request, timeout, cancellation).ConfigureAwait(false)).Result.Span);
    }
}
