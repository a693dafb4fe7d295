using System.Collections.Concurrent;
using System.IO.Hashing;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>
/// Keeps the timers of all entities paused during one import. Invariant: it resumes only what this import has paused, in this run or in an
/// interrupted one. See docs/design/repair.md.
/// </summary>
/// <param name="firstKey">Of the import's first line, by which a later run knows its mark.</param>
internal sealed class TimerPause(EntityCaller caller, ByteString firstKey)
{
    // A split or merge may move a pause to another group meanwhile.
    private const int MaxRounds = 5;
    private const int MaxShardsAtOnce = 16;

    // A message may cause another one.
    private const int HopsAwaited = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxWaitForMessages = TimeSpan.FromSeconds(10);

    private readonly string _mark = $"{ImportMarks.Prefix}{XxHash32.HashToUInt32(firstKey.Span):x8}";

    // The shards in which the end of the pause has found the mark.
    private readonly HashSet<GroupId> _marked = [];

    /// <summary>Whether a shard may have this import's mark.</summary>
    public bool IsOwn { get; private set; }

    /// <exception cref="RequestException">A shard did not answer, or refused.</exception>
    public async Task BeginAsync(CancellationToken cancellation)
    {
        bool wereRunning = false;
        await ChangeAsync(StepsToBegin, cancellation);
        if (IsOwn)
        {
            await Console.Error.WriteLineAsync("The timers of all entities are paused until the import ends.");
        }

        if (wereRunning && !await TryAwaitMessagesAsync(cancellation))
        {
            await Console.Error.WriteLineAsync(
                "Messages from before the pause are still under way, as 'actorphysics outbox' shows. An entity of this import may get one "
                + "ahead of its repeats. If that matters, run the import again once they have arrived.");
        }

        List<SetPaused> StepsToBegin(GroupId shard, PausedQueues paused)
        {
            bool runs = !paused.Contains(OwedQueues.Timers);
            if (!runs && !ImportMarks.In(paused).Any())
            {
                return [];
            }

            IsOwn = true;
            wereRunning |= runs;
            List<SetPaused> steps = paused.Exceptions.Contains(_mark) ? [] : [ImportMarks.Add(_mark, paused)];
            return runs ? [.. steps, new SetPaused(OwedQueues.Timers, IsPaused: true)] : steps;
        }
    }

    /// <summary>Returns whether the timers run again.</summary>
    /// <inheritdoc cref="BeginAsync" path="/exception"/>
    public async Task<bool> EndAsync(CancellationToken cancellation)
    {
        if (!IsOwn)
        {
            return false;
        }

        PausedQueues[] shards = await ChangeAsync(StepsToEnd, cancellation);
        if (shards.Any(paused => ImportMarks.In(paused).Any()))
        {
            await Console.Error.WriteLineAsync(
                "The timers stay paused, because another import is running or was interrupted. Finish that one, or give it up with "
                + "'actorphysics outbox resume --timers'.");
        }
        else if (shards.Any(paused => paused.Contains(OwedQueues.Timers)))
        {
            await Console.Error.WriteLineAsync("An operator has paused the timers too, so they wait for 'actorphysics outbox resume --timers'.");
        }

        IsOwn = false;
        return !shards.Any(paused => paused.Contains(OwedQueues.Timers));
    }

    /// <summary>The last import to leave resumes the timers. Another may begin or end meanwhile, so each round judges that again.</summary>
    private List<SetPaused> StepsToEnd(GroupId shard, PausedQueues paused)
    {
        bool isMarked = paused.Exceptions.Contains(_mark);
        if (isMarked)
        {
            _marked.Add(shard);
        }

        var timers = new SetPaused(OwedQueues.Timers, IsPaused: ImportMarks.In(paused).Any(mark => mark != _mark));
        List<SetPaused> steps = _marked.Contains(shard) && !timers.IsInForce(paused) ? [timers] : [];
        return isMarked ? [.. steps, ImportMarks.Remove(_mark, paused)] : steps;
    }

    /// <summary>Returns the pauses of the shards, once none needs a step.</summary>
    private async Task<PausedQueues[]> ChangeAsync(Func<GroupId, PausedQueues, List<SetPaused>> stepsOf, CancellationToken cancellation)
    {
        for (int round = 0; round < MaxRounds; round++)
        {
            ConcurrentDictionary<GroupId, OutboxPage> pages = await ReadAsync(cancellation);
            Dictionary<GroupId, List<SetPaused>> steps = pages.ToDictionary(page => page.Key, page => stepsOf(page.Key, page.Value.Paused));
            GroupId[] left = [.. steps.Keys.Where(shard => steps[shard] is not [])];
            if (left is [])
            {
                return [.. pages.Values.Select(page => page.Paused)];
            }

            await TryInEachAsync(left, outbox => outbox.ApplyAsync(steps[outbox.Group], cancellation), cancellation);
        }

        throw new RequestRefusedException(ResponseOutcome.Unavailable, "The shards or their pauses keep changing.");
    }

    /// <summary>Clients may cause messages all the time, so it waits only for those that it has seen.</summary>
    private async Task<bool> TryAwaitMessagesAsync(CancellationToken cancellation)
    {
        var deadline = new TimeLimit(caller.Clock, MaxWaitForMessages);
        for (int hop = 0; hop < HopsAwaited; hop++)
        {
            var began = new LogTime((ulong)caller.Clock.GetUtcNow().ToUnixTimeMilliseconds());
            LogTime? oldest;
            do
            {
                await Task.Delay(PollInterval, caller.Clock, cancellation);
                oldest = (await ReadAsync(cancellation)).Values.SelectMany(page => page.Queues)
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
        while (!await TryInEachAsync(await FindShardsAsync(cancellation), ReadOneAsync, cancellation))
        {
            pages.Clear();
        }

        return pages;

        async Task ReadOneAsync(OutboxClient outbox) => pages[outbox.Group] = await outbox.ReadAsync(most: 0, cancellation);
    }

    /// <summary>The groups that serve the entities, once no keys are between two of them.</summary>
    private async Task<GroupId[]> FindShardsAsync(CancellationToken cancellation)
    {
        TimeSpan timeout = caller.Client.Options.RequestTimeout;
        var nothing = new Scan { Prefix = ByteString.CopyFromUtf8($"{ImportMarks.Prefix}/"), Limit = 1 };
        await caller.MapAsync(timeout, cancellation);
        IReadOnlyList<ShardAnswer> answers =
            await caller.ScanAsync(EntityRequests.Encode(new EntityRequest { Scan = nothing }), ReadLevel.Strong, timeout, cancellation);
        return [.. answers.Select(answer => answer.Shard.Group).Distinct()];
    }

    /// <summary>Returns false if a merge has ended one of the shards.</summary>
    private async Task<bool> TryInEachAsync(GroupId[] shards, Func<OutboxClient, Task> action, CancellationToken cancellation)
    {
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = MaxShardsAtOnce, CancellationToken = cancellation };
        try
        {
            await Parallel.ForEachAsync(shards, atOnce, async (shard, _) => await action(new OutboxClient(caller.Client, shard)));
            return true;
        }
        catch (RequestException)
        {
            if (shards.Except(await FindShardsAsync(cancellation)).Any())
            {
                return false;
            }

            throw;
        }
    }
}
