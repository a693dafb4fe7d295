using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// Hands events to a function, and keeps its position in the cluster. Of all processes that run it, one holds it for a batch. Another takes over
/// once the row has stood still for a while by its own clock. An idle consumer holds and writes nothing. See docs/design/events.md.
/// </summary>
internal sealed class NamedConsumer(EntityClient entities, EventFeed feed, string type, string name)
{
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Takeover = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StandbyPause = TimeSpan.FromMilliseconds(250);

    private readonly ByteString _key = ByteString.CopyFromUtf8($"$consumer/{type}/{name}");
    private readonly ulong _id = entities.Caller.Runtime.NextId() | 1;

    private EntityCaller Caller => entities.Caller;

    public async Task<bool> IsBehindAsync(CancellationToken cancellation)
    {
        Row row = await LoadAsync(cancellation).ConfigureAwait(false);
        return await feed.ReadAsync(row.Position, waits: false, cancellation).ConfigureAwait(false) is not [];
    }

    /// <summary>Ends only by an exception: of the function, of the token, or of a cluster that does not answer.</summary>
    public async Task RunAsync(Func<StoredEvent, CancellationToken, Task> handle, CancellationToken cancellation)
    {
        ConsumerProgress progress = Caller.Consumers.Add(type, name);
        try
        {
            while (true)
            {
                Row row = await WaitForTurnAsync(progress, cancellation).ConfigureAwait(false);
                List<StoredEvent> events = await feed.ReadAsync(row.Position, waits: true, cancellation).ConfigureAwait(false);
                if (await TrySaveAsync(row with { Holder = _id }).ConfigureAwait(false) is { } held)
                {
                    await HoldAsync(held, events, handle, progress, cancellation).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            // After a failure the lag goes on growing, until the consumer is started again and gets past the event.
            if (cancellation.IsCancellationRequested)
            {
                Caller.Consumers.Remove(type, name);
            }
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
        Row row, List<StoredEvent> events, Func<StoredEvent, CancellationToken, Task> handle, ConsumerProgress progress,
        CancellationToken cancellation)
    {
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        FeedOffset done = row.Position;
        Task work = HandleAllAsync();
        Row? held = row;
        while (held is not null && !await HasEndedWithinAsync(work, Heartbeat).ConfigureAwait(false))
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

        if (!work.IsCompletedSuccessfully)
        {
            progress.Fail();
        }

        await TrySaveAsync(held with { Position = done, Holder = 0 }).ConfigureAwait(false);
        await work.ConfigureAwait(false);

        async Task HandleAllAsync()
        {
            // The function may block, and the heartbeat must go on.
            await entities.Services.Flows.SwitchThread();
            foreach (StoredEvent each in events)
            {
                lost.Token.ThrowIfCancellationRequested();
                progress.Begin(done, each);
                await handle(each, lost.Token).ConfigureAwait(false);
                done = each.After;
            }
        }
    }

    private async Task<bool> HasEndedWithinAsync(Task work, TimeSpan time)
    {
        await work.WaitAsync(time, Caller.Clock, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return work.IsCompleted;
    }

    private async Task<Row> LoadAsync(CancellationToken cancellation)
    {
        EntityRow stored = await Caller.LoadAsync(_key, entities.Timeout, cancellation).ConfigureAwait(false);
        if (stored.State.IsEmpty)
        {
            return new Row(Version: 0, FeedOffset.Start, Holder: 0);
        }

        JsonElement json = JsonElement.Parse(stored.State.Span);
        return new Row(stored.Version, FeedOffset.Parse(json.GetProperty("position").GetString()!), json.GetProperty("holder").GetUInt64());
    }

    /// <summary>Null unless the row is certainly stored, well before another process would take over.</summary>
    /// <param name="isHeartbeat">The function is running, and must be cancelled whatever the failure is.</param>
    private async Task<Row?> TrySaveAsync(Row row, bool isHeartbeat = false)
    {
        var state = ByteString.CopyFromUtf8($$"""{"position":"{{row.Position}}","holder":{{row.Holder}}}""");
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
    private sealed record Row(ulong Version, FeedOffset Position, ulong Holder);
}
