using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Reads and changes the pauses of the shards of entities, also while those split or merge.</summary>
/// <param name="onlyOf">The key of an entity whose shard alone is meant; null for all.</param>
internal sealed class ShardPauses(EntityCaller caller, ByteString? onlyOf = null)
{
    // A split or merge may move a pause to another group meanwhile.
    private const int MaxRounds = 5;
    private const int MaxShardsAtOnce = 16;

    // A message may cause another one.
    private const int HopsAwaited = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxWaitForMessages = TimeSpan.FromSeconds(10);

    /// <summary>Returns the pauses of the shards, once none lacks a control that is wanted.</summary>
    /// <exception cref="RequestException">A shard did not answer, or refused.</exception>
    public async Task<PausedQueues[]> ChangeAsync(Func<GroupId, PausedQueues, IEnumerable<SetPaused>> wanted, CancellationToken cancellation)
    {
        for (int round = 0; round < MaxRounds; round++)
        {
            ConcurrentDictionary<GroupId, OutboxPage> pages = await ReadAsync(cancellation).ConfigureAwait(false);
            Dictionary<GroupId, SetPaused[]> steps = pages.ToDictionary(
                page => page.Key, page => wanted(page.Key, page.Value.Paused).Where(control => !control.IsInForce(page.Value.Paused)).ToArray());
            GroupId[] left = [.. steps.Keys.Where(shard => steps[shard] is not [])];
            if (left is [])
            {
                return [.. pages.Values.Select(page => page.Paused)];
            }

            await TryInEachAsync(left, outbox => outbox.ApplyAsync(steps[outbox.Group], cancellation), cancellation)
                .ConfigureAwait(false);
        }

        throw new RequestRefusedException(ResponseOutcome.Unavailable, "The shards or their pauses keep changing.");
    }

    /// <inheritdoc cref="ChangeAsync" path="/exception"/>
    public async Task<PausedQueues[]> ReadPausesAsync(CancellationToken cancellation) =>
        [.. (await ReadAsync(cancellation).ConfigureAwait(false)).Values.Select(page => page.Paused)];

    /// <summary>Clients may cause messages all the time, so it waits only for those that it has seen.</summary>
    public async Task<bool> TryAwaitMessagesAsync(CancellationToken cancellation)
    {
        var deadline = new TimeLimit(caller.Clock, MaxWaitForMessages);
        for (int hop = 0; hop < HopsAwaited; hop++)
        {
            LogTime began = await ReadTimeAsync(cancellation).ConfigureAwait(false);
            LogTime? oldest;
            do
            {
                await Task.Delay(PollInterval, caller.Clock, cancellation).ConfigureAwait(false);
                oldest = (await ReadAsync(cancellation).ConfigureAwait(false)).Values.SelectMany(page => page.Queues)
                    .Where(queue => queue is { Name: OwedQueues.Messages, Pending: > 0 }).Min(queue => queue.Oldest);
            }
            while (oldest <= began && !deadline.IsPast);

            if (oldest is null || oldest <= began)
            {
                return oldest is null;
            }
        }

        return true;
    }

    private async Task<ConcurrentDictionary<GroupId, OutboxPage>> ReadAsync(CancellationToken cancellation)
    {
        ConcurrentDictionary<GroupId, OutboxPage> pages = [];
        while (!await TryInEachAsync(await FindShardsAsync(cancellation)
            .ConfigureAwait(false), ReadOneAsync, cancellation)
            .ConfigureAwait(false))
        {
            pages.Clear();
        }

        return pages;

        async Task ReadOneAsync(OutboxClient outbox) => pages[outbox.Group] = await outbox.ReadAsync(most: 0, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>The groups that serve the entities, once no keys are between two of them.</summary>
    private async Task<GroupId[]> FindShardsAsync(CancellationToken cancellation)
    {
        TimeSpan timeout = caller.Client.Options.RequestTimeout;
        if (onlyOf is not null)
        {
            await caller.LoadAsync(onlyOf, timeout, cancellation).ConfigureAwait(false);
            return [(await caller.MapAsync(timeout, cancellation).ConfigureAwait(false)).Find(onlyOf.Span).Group];
        }

        return [.. (await AskAllAsync(cancellation)
            .ConfigureAwait(false)).Select(answer => answer.Shard.Group).Distinct()];
    }

    /// <summary>By the leaders' clocks, from which this machine's may differ.</summary>
    private async Task<LogTime> ReadTimeAsync(CancellationToken cancellation)
    {
        ulong time = (await AskAllAsync(cancellation)
            .ConfigureAwait(false)).Max(answer => ScanPage.Parser.ParseFrom(answer.Reply.Result.Span).Time);
        return new LogTime(time);
    }

    private async Task<IReadOnlyList<ShardAnswer>> AskAllAsync(CancellationToken cancellation)
    {
        TimeSpan timeout = caller.Client.Options.RequestTimeout;
        var nothing = new Scan { Prefix = ByteString.CopyFromUtf8($"{ImportMarks.Hold}/"), Limit = 1 };
        await caller.MapAsync(timeout, cancellation).ConfigureAwait(false);
        return await caller.ScanAsync(EntityRequests.Encode(new EntityRequest { Scan = nothing }), ReadLevel.Strong, timeout, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>Returns false if a merge has ended one of the shards.</summary>
    private async Task<bool> TryInEachAsync(GroupId[] shards, Func<OutboxClient, Task> action, CancellationToken cancellation)
    {
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = MaxShardsAtOnce, CancellationToken = cancellation };
        try
        {
            await Parallel.ForEachAsync(shards, atOnce, async (shard, _) => await action(new OutboxClient(caller.Client, shard))
                .ConfigureAwait(false))
                .ConfigureAwait(false);
            return true;
        }
        catch (RequestException)
        {
            if (shards.Except(await FindShardsAsync(cancellation).ConfigureAwait(false)).Any())
            {
                return false;
            }

            throw;
        }
    }
}
