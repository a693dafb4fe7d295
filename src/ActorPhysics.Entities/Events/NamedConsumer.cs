using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// Hands events to a function, and keeps its position in the cluster. Of all processes that run it, one holds it for a batch. Another takes over
/// once the row has stood still for a while by its own clock. An idle consumer holds and writes nothing. See docs/design/events.md.
/// </summary>
internal sealed class NamedConsumer(EntityClient entities, EntityType type, string name)
{
    private const string KeyPrefix = "$consumer/";

    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Takeover = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StandbyPause = TimeSpan.FromMilliseconds(250);

    private readonly ByteString _key = ByteString.CopyFromUtf8($"{KeyPrefix}{type.Name}/{name}");
    private readonly EventFeed _feed = new(entities, type) { ChecksHistory = false };
    private readonly ulong _id = entities.Caller.Runtime.NextId() | 1;

    private ulong _beganAt;

    private EntityCaller Caller => entities.Caller;

    /// <summary>The consumers that have stored a position, whether or not a process runs them.</summary>
    public static async Task<ConsumerId[]> ListAsync(EntityClient entities, CancellationToken cancellation)
    {
        var scan = new Scan { Prefix = ByteString.CopyFromUtf8(KeyPrefix), Limit = EntityRequests.MaxPageRows, PassesLocks = true };
        var shards = new EntityScan(entities.Caller, entities.Timeout);
        (List<EntityRow> rows, _) = await shards.ReadAsync(scan, cancellation).ConfigureAwait(false);
        return [.. rows.Select(row => row.Key.ToStringUtf8().Split('/', 3)).Select(parts => new ConsumerId(parts[1], parts[2], IsProjection: false))];
    }

    public async Task<bool> IsBehindAsync(CancellationToken cancellation) => await FindNextAsync(cancellation).ConfigureAwait(false) is not null;

    /// <summary>The first event after the stored position.</summary>
    public async Task<StoredEvent?> FindNextAsync(CancellationToken cancellation)
    {
        Row row = await LoadAsync(cancellation).ConfigureAwait(false);
        return (await _feed.ReadAsync(row.Position, waits: false, cancellation).ConfigureAwait(false)).FirstOrDefault();
    }

    /// <summary>Whether the event is from before the first process with this consumer started.</summary>
    public bool IsOlder(StoredEvent stored) => stored.Row.Time < _beganAt;

    public InvalidOperationException NeedsStart(StoredEvent older) => new(
        $"The consumer '{name}' is new, and '{type.Name}' has earlier events for it, the first of "
        + $"{DateTimeOffset.FromUnixTimeMilliseconds((long)older.Row.Time):u}. After its name, pass "
        + "ConsumerStart.FirstEvent to get them, or ConsumerStart.NewEvents to leave them out. "
        + "If you have renamed it, use its former name.");

    /// <summary>Ends only by an exception: of the function, of the token, or of a cluster that does not answer.</summary>
    public async Task RunAsync(EventAttempts attempts, Func<StoredEvent, CancellationToken, Task> handle, CancellationToken cancellation)
    {
        ConsumerProgress progress = attempts.Progress;
        try
        {
            while (true)
            {
                progress.EndStep();
                Row row = await WaitForTurnAsync(progress, cancellation).ConfigureAwait(false);
                if (row.Version == 0)
                {
                    // The next start must know that the events from now on are this consumer's.
                    await TrySaveAsync(row).ConfigureAwait(false);
                    continue;
                }

                _beganAt = row.BeganAt;
                List<StoredEvent> events = await _feed.ReadAsync(row.Position, waits: true, progress.CatchUp, cancellation).ConfigureAwait(false);
                progress.Begin(row.Position, events[0]);
                if (await TrySaveAsync(row with { Holder = _id }).ConfigureAwait(false) is { } held)
                {
                    await HoldAsync(held, events, handle, attempts, cancellation).ConfigureAwait(false);
                }
            }
        }
        catch (Exception fault) when (!cancellation.IsCancellationRequested)
        {
            progress.Fail(fault);
            throw;
        }
    }

    private async Task<Row> WaitForTurnAsync(ConsumerProgress progress, CancellationToken cancellation)
    {
        Row row = await LoadAsync(cancellation).ConfigureAwait(false);
        for (long since = Caller.Clock.GetTimestamp(); row.Holder != 0 && row.Holder != _id && Caller.Clock.GetElapsedTime(since) < Takeover;)
        {
            await Caller.Runtime.DelayAsync(StandbyPause, Caller.Clock, cancellation).ConfigureAwait(false);
            Row later = await LoadAsync(cancellation).ConfigureAwait(false);
            since = later.Version == row.Version ? since : Caller.Clock.GetTimestamp();
            row = later;
            progress.NotePosition(row.Position);
        }

        progress.NotePosition(row.Position);
        return row;
    }

    private async Task HoldAsync(
        Row row, List<StoredEvent> events, Func<StoredEvent, CancellationToken, Task> handle, EventAttempts attempts,
        CancellationToken cancellation)
    {
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        FeedOffset done = row.Position;
        Task work = HandleAllAsync();
        Row? held = row;
        while (held is not null && !await attempts.HasEndedWithinAsync(work, Heartbeat).ConfigureAwait(false))
        {
            held = await TrySaveAsync(held with { Position = done }, isHeartbeat: true).ConfigureAwait(false);
        }

        if (held is null)
        {
#pragma warning disable MA0042, CA1849 // CancelAsync would leave the simulator's thread.
            lost.Cancel();
#pragma warning restore MA0042, CA1849
            await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            return;
        }

        await TrySaveAsync(held with { Position = done, Holder = 0 }).ConfigureAwait(false);
        await work.ConfigureAwait(false);

        async Task HandleAllAsync()
        {
            foreach (StoredEvent each in events)
            {
                lost.Token.ThrowIfCancellationRequested();
                attempts.Progress.Begin(done, each);
                await HandleOrSkipAsync(each, handle, attempts, lost.Token).ConfigureAwait(false);
                done = each.After;
            }
        }
    }

    private static async Task HandleOrSkipAsync(
        StoredEvent stored, Func<StoredEvent, CancellationToken, Task> handle, EventAttempts attempts, CancellationToken cancellation)
    {
        try
        {
            await attempts.RunAsync(stored, token => handle(stored, token), cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (!cancellation.IsCancellationRequested)
        {
            if (!await attempts.IsSkippedAsync(stored).ConfigureAwait(false))
            {
                attempts.Progress.Fail(fault, stored);
                throw;
            }
        }
    }

    private async Task<Row> LoadAsync(CancellationToken cancellation)
    {
        EntityRow stored = await Caller.LoadAsync(_key, entities.Timeout, cancellation).ConfigureAwait(false);
        ulong startedAt = (ulong)entities.CreatedAt.ToUnixTimeMilliseconds();
        if (stored.State.IsEmpty)
        {
            return new Row(Version: 0, FeedOffset.Start, Holder: 0, startedAt);
        }

        JsonElement json = JsonElement.Parse(stored.State.Span);
        FeedOffset position = FeedOffset.Parse(json.GetProperty("position").GetString()!);
        ulong beganAt = json.TryGetProperty("beganAt", out JsonElement began) ? began.GetUInt64() : 0;

        // A process that started later may have been the first to store the row.
        return new Row(stored.Version, position, json.GetProperty("holder").GetUInt64(), Math.Min(beganAt, startedAt));
    }

    /// <summary>Null unless the row is certainly stored, well before another process would take over.</summary>
    /// <param name="isHeartbeat">The function is running, and must be cancelled whatever the failure is.</param>
    private async Task<Row?> TrySaveAsync(Row row, bool isHeartbeat = false)
    {
        var state = ByteString.CopyFromUtf8(
            $$"""{"position":"{{row.Position}}","holder":{{row.Holder}},"beganAt":{{row.BeganAt}}}""");
        var commit =
            new Commit { ExpectedVersion = row.Version, Version = Caller.Runtime.NextId() | 1, Outcomes = { new Outcome { State = state } } };
        try
        {
            Reply<ReadOnlyMemory<byte>> verdict =
                await Caller.AskShardAsync(
                    new EntityRequest { Key = _key, Commit = commit }, Takeover / 2, CancellationToken.None).ConfigureAwait(false);
            return verdict.Result.Span is [(byte)Verdict.Done] ? row with { Version = commit.Version } : null;
        }
        catch (Exception fault) when (isHeartbeat || fault is RequestTimedOutException or OutcomeUnknownException)
        {
            return null;
        }
    }

    /// <param name="Holder">The process that handles a batch; 0 if none does.</param>
    /// <param name="BeganAt">When the first process with this consumer started; 0 if that was of release 0.6.0 or
    /// earlier.</param>
    private sealed record Row(ulong Version, FeedOffset Position, ulong Holder, ulong BeganAt);
}
