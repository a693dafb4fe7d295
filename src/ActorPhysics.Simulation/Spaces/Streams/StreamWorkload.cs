using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Streams;

/// <summary>
/// Two application processes that both believe they own everything, as after a split of their cluster. With the shipped client, each runs every
/// persistent entity, a producer and a consumer of a stream with retention, and a feed reader. Once writing has stopped, everything is read once more.
/// </summary>
internal sealed class StreamWorkload : IWorldPart
{
    public const string SecondSpace = "events";

    private const string Topic = "k5-topic";
    private const string Tag = "red";

    private readonly SpaceRun _run;
    private readonly SeededRandom _random;
    private readonly StreamChecker _checker;
    private readonly List<Task> _writers = [];
    private readonly List<Task> _readers = [];
    private readonly List<StreamChecker.Reader> _followers = [];
    private readonly TimeSpan _pace;

    // When the last acknowledged append began.
    private WorldTime _servedAt;
    private int _fenced;
    private int _uncertain;
    private int _cliffs;

    public StreamWorkload(SpaceRun run, SeededRandom random)
    {
        (_run, _random) = (run, random);
        _checker = new StreamChecker(run.Report);
        _pace = random.Between(TimeSpan.FromMilliseconds(150), TimeSpan.FromMilliseconds(600));
    }

    public IEnumerable<SpaceSettings> Spaces => _run.Plan.HasSecondStreamSpace
        ? [new SpaceSettings { Name = SecondSpace, Specification = StreamMachine.Definition.Name, InitialShards = 1, Replicas = _run.Plan.Replicas }]
        : [];

    public (Symptom Symptom, string What)? Unfinished
    {
        get
        {
            if (!HaveWritersEnded || !_readers.TrueForAll(reader => reader.IsCompletedSuccessfully))
            {
                return (Symptom.Unanswered, "a writer or reader of streams has not finished");
            }

            // The cluster has served the other readers to the end, so a live feed that stays behind is stale.
            return _followers.Find(follower => follower.Gap is not null) is { } behind
                ? (Symptom.StaleRead, $"{behind.Gap}, although it is live")
                : null;
        }
    }

    public IEnumerable<KeyValuePair<string, int>> Counts => [new("Append", _checker.Stored), new("FencedAppend", _fenced), new("UncertainAppend", _uncertain), new("Cliff", _cliffs)];

    public IReadOnlyList<AppendAttempt> Attempts => _checker.Attempts;

    private string SpaceName => _run.Plan.HasSecondStreamSpace ? SecondSpace : SpaceRun.SpaceName;

    private int EntityCount => Math.Max(1, _run.Plan.StreamEntities);

    private bool HaveWritersEnded => _writers.TrueForAll(writer => writer.IsCompleted);

    // Ordered spaces are split at the keys k0 to k9.
    private IEnumerable<string> Entities => Enumerable.Range(0, EntityCount).Select(entity => $"k{entity * 3 % 10}-{entity}");

    public bool IsServedSince(WorldTime since) => _servedAt >= since;

    public void Start()
    {
        if (_run.Plan.TakeoverAt is { } at)
        {
            StartTakeover(at);
            return;
        }

        Start("a", tag: null);
        Start("b", Tag);
    }

    private void Start(string name, string? tag)
    {
        var process = new ClientProcess(name, _run.Clients, _run.Plan.World.Clients, _random.Fork());
        var streams = new StreamClient(process.Client, SpaceName) { PageSize = _random.OneIn(2) ? 0 : 1 + _random.Below(EntityCount) };
        void Run(List<Task>? tasks, Func<bool> isLast, Func<Task> round)
        {
            Task task = RepeatAsync(isLast, round);
            process.Watch(task);
            tasks?.Add(task);
        }

        foreach (string entity in Entities)
        {
            Run(_writers, () => !_run.MayBegin, () => RunEntityAsync(streams, entity));
        }

        Run(_writers, () => !_run.MayBegin, () => ProduceAsync(streams));
        Run(_writers, () => !_run.MayBegin, () => ConsumeAsync(streams));
        var feed = new Feed(_checker.NewReader(stream: null, tag), tag);
        Run(_readers, () => HaveWritersEnded, () => ReadFeedAsync(streams, feed, isLive: false));
        if (_random.OneIn(4))
        {
            var live = new Feed(_checker.NewReader(stream: null, tag), tag);
            _followers.Add(live.Reader);
            Run(null, () => false, () => ReadFeedAsync(streams, live, isLive: true));
        }
    }

    /// <summary>
    /// Every entity recovers in the first process, and writes as the cluster splits. The second process starts a third of them again, and both incarnations
    /// write. Entities act in cohorts, so that commands are batched as under load.
    /// </summary>
    private void StartTakeover(TimeSpan at)
    {
        const int CohortSize = 100;
        ClientProcess first = new("a", _run.Clients, _run.Plan.World.Clients, _random.Fork()), second = new("b", _run.Clients, _run.Plan.World.Clients, _random.Fork());
        StreamClient earlier = new(first.Client, SpaceName), later = new(second.Client, SpaceName);
        TimeSpan Near(TimeSpan moment) => moment - TimeSpan.FromMilliseconds(20) + _random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(30));
        foreach (string[] cohort in Entities.Chunk(CohortSize))
        {
            TimeSpan noticed = _random.Between(at, _run.Plan.World.FaultPhase);
            TimeSpan start = Near(at * 0.75), split = Near(at), takeover = Near(noticed), lateWrite = Near(noticed);
            for (int i = 0; i < cohort.Length; i++)
            {
                bool isTakenOver = i % 3 == 0;
                _writers.Add(RunIncarnationAsync(earlier, cohort[i], start, isTakenOver ? [split, lateWrite] : [split]));
                if (isTakenOver)
                {
                    _writers.Add(RunIncarnationAsync(later, cohort[i], takeover, [takeover]));
                }
            }
        }

        _writers.Add(RepeatAsync(() => !_run.MayBegin, () => ProduceAsync(later)));
        var feed = new Feed(_checker.NewReader(stream: null), Tag: null);
        _readers.Add(RepeatAsync(() => HaveWritersEnded, () => ReadFeedAsync(later, feed, isLive: false)));
        first.Watch(Task.WhenAll(_writers));
        second.Watch(_readers[0]);
    }

    /// <summary>Recovers once and persists at each of the moments. The first failure ends it.</summary>
    private async Task RunIncarnationAsync(StreamClient streams, string entity, TimeSpan start, TimeSpan[] moments)
    {
        try
        {
            await DelayAsync(start).ConfigureAwait(false);
            StreamInfo fence = await streams.FenceAsync(entity, pin: true).ConfigureAwait(false);
            _checker.Fenced(entity, fence);
            long last = fence.LastSequence;
            if (last > 0)
            {
                await ReadAsync(_checker.NewReader(entity), streams.ReadAsync(entity, from: 1)).ConfigureAwait(false);
            }

            foreach (TimeSpan moment in moments)
            {
                await DelayAsync(moment - _run.Events.Now.SinceBeginning).ConfigureAwait(false);
                last = await AppendAsync(streams, entity, last, new AppendOptions { Epoch = fence.Epoch, Pin = true }).ConfigureAwait(false);
            }
        }
        catch (RequestException failure) when (failure is not ReplyUnreadableException)
        {
            _run.Trace?.Note($"{entity} stops: {failure.Message}");
        }
    }

    /// <summary>Starts a round again and again, as a supervisor would, until one succeeds that began as the last.</summary>
    private async Task RepeatAsync(Func<bool> isLast, Func<Task> round)
    {
        for (bool isDone = false; !isDone;)
        {
            await PauseAsync(2).ConfigureAwait(false);
            try
            {
                bool wasLast = isLast();
                await round().ConfigureAwait(false);
                isDone = wasLast;
            }
            catch (FeedOffsetLostException loss)
            {
                _run.Report(Symptom.StaleRead, InvariantNames.ReadFreshness, $"a feed lacks an offset that it has returned: {loss.Message}");
                return;
            }
            catch (RequestException failure) when (failure is not ReplyUnreadableException)
            {
                _run.Trace?.Note($"a stream client starts again: {failure.Message}");
            }
        }
    }

    private Task PauseAsync(double paces) => DelayAsync(_random.Between(TimeSpan.Zero, _run.MayBegin ? _pace * paces * 2 : _pace));

    private Task DelayAsync(TimeSpan delay)
    {
        var over = new TaskCompletionSource();
        _run.After(delay > TimeSpan.Zero ? delay : TimeSpan.Zero, over.SetResult);
        return over.Task;
    }

    /// <summary>One life of a persistent actor: it recovers, then persists until a write fails.</summary>
    private async Task RunEntityAsync(StreamClient streams, string entity)
    {
        if (_run.MayBegin && _random.OneIn(10))
        {
            // An operator's mistake, before or after the stream is pinned.
            await streams.SetRetentionAsync(entity, new StreamRetention { MaxEvents = 1 }).ConfigureAwait(false);
        }

        StreamInfo fence = await streams.FenceAsync(entity, pin: true).ConfigureAwait(false);
        _checker.Fenced(entity, fence);
        await ReadAsync(_checker.NewReader(entity), streams.ReadAsync(entity, from: 1, skipDeleted: true)).ConfigureAwait(false);
        for (long last = fence.LastSequence; _run.MayBegin;)
        {
            // A rejected event leaves a gap.
            last = await AppendAsync(streams, entity, last + (_random.OneIn(4) ? 3 : 0), new AppendOptions { Epoch = fence.Epoch, Pin = true }).ConfigureAwait(false);
            if (_random.OneIn(20))
            {
                _checker.Deleting(entity, last / 2);
                await streams.DeleteThroughAsync(entity, last / 2, fence.Epoch).ConfigureAwait(false);
            }

            await PauseAsync(1).ConfigureAwait(false);
        }
    }

    private async Task ProduceAsync(StreamClient streams)
    {
        StreamRetention retention = _random.OneIn(2) ? new() { MaxAge = _pace * (1 + _random.Below(4)) } : new() { MaxBytes = sizeof(int) * (1 + _random.Below(4)) };
        for (long last = (await streams.SetRetentionAsync(Topic, retention).ConfigureAwait(false)).LastSequence; _run.MayBegin;)
        {
            // Either the expected number or the events' own numbers guard the append.
            last = await AppendAsync(streams, Topic, last, new AppendOptions { ExpectedSequence = _random.OneIn(2) ? last : null }).ConfigureAwait(false);
            await PauseAsync(0.5).ConfigureAwait(false);
        }
    }

    private async Task<long> AppendAsync(StreamClient streams, string stream, long after, AppendOptions options)
    {
        AppendAttempt attempt = _checker.Begin(stream, options.Epoch, [.. Enumerable.Range(1, 1 + _random.Below(3)).Select(each => after + each)], _random.OneIn(2) ? Tag : null);
        var template = new NewEvent(BitConverter.GetBytes(attempt.Number)) { Tags = attempt.Tag is null ? null : [attempt.Tag] };
        NewEvent[] events = Array.ConvertAll(attempt.Sequences, sequence => template with { Sequence = options.ExpectedSequence is null ? sequence : 0 });
        attempt.Began = _run.Events.Now;
        try
        {
            _checker.Acknowledged(attempt, await streams.AppendAsync(stream, events, options).ConfigureAwait(false));
            (attempt.AcknowledgedAt, _servedAt) = (_run.Events.Now, WorldTime.Max(_servedAt, attempt.Began));
            return attempt.Sequences[^1];
        }
        catch (RequestException failure)
        {
            _fenced += failure is StreamFencedException ? 1 : 0;
            _uncertain += failure.MayHaveTakenEffect ? 1 : 0;
            if (!failure.MayHaveTakenEffect)
            {
                _checker.Refused(attempt);
            }

            throw;
        }
    }

    private async Task ConsumeAsync(StreamClient streams)
    {
        StreamConsumer consumer = await streams.OpenConsumerAsync(Topic, "worker").ConfigureAwait(false);
        _checker.Opened(consumer);
        while (_run.MayBegin)
        {
            long reached = await ReadAsync(_checker.NewReader(Topic, after: consumer.Position), consumer.ReadAsync()).ConfigureAwait(false);
            await PauseAsync(1).ConfigureAwait(false);
            await consumer.CommitAsync(reached).ConfigureAwait(false);
            _checker.Committed(consumer);
        }
    }

    /// <summary>Returns the last sequence number that was read, or reported missing.</summary>
    private async Task<long> ReadAsync(StreamChecker.Reader reader, IAsyncEnumerable<StreamEvent> events)
    {
        long reached = 0;
        try
        {
            reader.Begin();
            await foreach (StreamEvent each in events.ConfigureAwait(false))
            {
                reader.See(each);
                reached = each.Sequence;
            }

            reader.End();
            return reached;
        }
        catch (StreamCliffException cliff)
        {
            _cliffs++;
            reader.See(cliff);
            return cliff.MissingThrough;
        }
    }

    /// <summary>Resumes from a stored offset. It pauses, so that shards change under it, and sometimes stops half way.</summary>
    private async Task ReadFeedAsync(StreamClient streams, Feed feed, bool isLive)
    {
        void OnCliff(StreamCliffException cliff)
        {
            _cliffs++;
            feed.Reader.See(cliff);
            feed.Offset = cliff.ResumeOffset!;
        }

        var after = FeedOffset.Parse(feed.Offset.ToString());
        feed.Reader.Begin();
        await foreach (FeedEvent each in (isLive ? streams.FollowFeedAsync(feed.Tag, after, OnCliff) : streams.ReadFeedAsync(feed.Tag, after, OnCliff)).ConfigureAwait(false))
        {
            feed.Reader.See(each.Event);
            feed.Offset = each.Offset;
            if (_run.MayBegin && _random.OneIn(3 * EntityCount))
            {
                await PauseAsync(1).ConfigureAwait(false);
                if (_random.OneIn(2))
                {
                    return;
                }
            }
        }

        feed.Reader.End();
    }

    private sealed record Feed(StreamChecker.Reader Reader, string? Tag)
    {
        public FeedOffset Offset { get; set; } = FeedOffset.Start;
    }
}
