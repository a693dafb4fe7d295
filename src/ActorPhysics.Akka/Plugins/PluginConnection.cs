using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The way to one journal's space, shared with its snapshot store and read journal. Thread-safe.</summary>
internal sealed class PluginConnection
{
    private readonly StreamJournalSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly ActorPhysicsClient _client;
    private readonly PhysicsNode? _node;
    private readonly SingleNodeGuard? _guard;
    private readonly StreamClient _streams;
    private readonly Lock _gate = new();
    private Task _opened;

    public PluginConnection(ExtendedActorSystem system, StreamJournalSettings settings)
    {
        (_settings, _log) = (settings, system.Log);
        _node = settings.Client is null && NodeDefaults.MayUseNode(system, settings) ? system.GetActorPhysics() : null;
        if (settings.Client is null && (_node is null || _node.Settings.ConfigGroup == default))
        {
            throw new PhysicsConfigurationException(
                $"{settings.Id} needs contact-points, or a node with a config group in this actor system (actorphysics.config.group, or WithActorPhysics with Nodes or Founders)");
        }

        _guard = _node?.SingleNode?.AddUser();
        if (_node is not null && system.Settings.HasCluster)
        {
            StopBarrier.Start(system, settings);
        }

        // This client dials on demand, so the cluster may start after the application.
        _client = _node?.Client ?? new ActorPhysicsClient(new ClientCore(settings.Client!));
        _streams = new StreamClient(_client, settings.Space.Name) { Timeout = settings.RequestTimeout };
        _opened = EnsureSpaceAsync();
        _ = CloseAfterAsync(system.WhenTerminated);
    }

    public ClusterProbe Probe => new(
        _client,
        $"the space '{_settings.Space.Name}'",
        group => group.StartsWith($"{_settings.Space.Name}/", StringComparison.Ordinal),
        cancellation => CallAsync(streams => streams.FeedEndAsync(cancellation)));

    public WriterClaims Claims { get; } = new();

    /// <summary>The actors that the snapshot store has seen recover with a read-only journal.</summary>
    public ConditionalWeakTable<IActorRef, ReadOnlyRecovery> Readers { get; } = [];

    /// <summary>Orders the fences, appends and deletions of events of each persistence id.</summary>
    public KeyedQueue Writes { get; } = new();

    /// <summary>Bounds the parts of all snapshots that are under way. The others wait before their request's timeout starts.</summary>
    public SemaphoreSlim SnapshotParts { get; } = new(initialCount: 128);

    /// <summary>Null until the journal's actor has started. Beside another journal it never does.</summary>
    public IActorRef? Journal { get; set; }

    /// <summary>The limit of the node in this actor system. That of a remote cluster shows only in its refusals.</summary>
    public int MaxCommandBytes => _node?.Settings.MaxCommandBytes ?? int.MaxValue;

    /// <summary>Completes when the space exists. Callers share one attempt, and a failed attempt is repeated for the next caller.</summary>
    /// <exception cref="PhysicsConfigurationException">Another member of the Akka cluster has a journal of its own.</exception>
    public async Task OpenAsync()
    {
        Task opened;
        lock (_gate)
        {
            opened = _opened = _opened.IsFaulted || _opened.IsCanceled ? EnsureSpaceAsync() : _opened;
        }

        await opened.ConfigureAwait(false);
        await (_guard?.CheckAsync(CancellationToken.None) ?? ValueTask.CompletedTask).ConfigureAwait(false);
    }

    /// <param name="call">One command, or several that are harmless to repeat.</param>
    public async Task<T> CallAsync<T>(Func<StreamClient, Task<T>> call)
    {
        await OpenAsync().ConfigureAwait(false);
        for (bool isRetry = false; ; isRetry = true)
        {
            try
            {
                return await call(_streams).ConfigureAwait(false);
            }
            catch (SessionExpiredException expired) when (!expired.MayHaveTakenEffect && !isRetry)
            {
                // The next command opens a new session.
            }
            catch (OperationCanceledException) when (_guard?.Conflict is { } conflict)
            {
                throw new PhysicsConfigurationException(conflict);
            }
            catch (Exception failure) when (IsOutage(failure))
            {
                throw new QuorumUnavailableException(_settings.Space.Name, failure);
            }
        }
    }

    /// <summary>Fences after the writes that this system's actors have sent to the journal so far, as the journal's own fence does.</summary>
    public async Task<StreamInfo> FenceAsync(WriterClaim claim)
    {
        if (Journal is { } journal)
        {
            // The answer comes once the journal has queued everything before it in its mailbox.
            await journal.Ask<ActorIdentity>(new Identify(messageId: null), _settings.StartTimeout).ConfigureAwait(false);
        }

        return await Writes.RunAsync(claim.PersistenceId, () => CallAsync(streams => claim.FenceAsync(streams, CancellationToken.None))).ConfigureAwait(false);
    }

    /// <summary>The pages of a replay, each with the number that it was read from. Deleted events are skipped.</summary>
    public async IAsyncEnumerable<(long From, StreamPage Page)> ReplayAsync(string persistenceId, long from, long to, long max)
    {
        for (long next = Math.Max(1, from); max > 0 && next <= to;)
        {
            int limit = (int)Math.Min(max, StreamLimits.MaxPageEvents);
            StreamPage page = await CallAsync(streams => streams.ReadPageAsync(persistenceId, next, to, limit, skipDeleted: true)).ConfigureAwait(false);
            yield return (next, page);
            if (!page.HasMore)
            {
                yield break;
            }

            (next, max) = (page.Events[^1].Sequence + 1, max - page.Events.Count);
        }
    }

    public async IAsyncEnumerable<T> ReadAsync<T>(Func<StreamClient, CancellationToken, IAsyncEnumerable<T>> read, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        // A live query that waits for events makes no further call that could fail.
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _guard?.WatchForConflict() ?? CancellationToken.None);
        IAsyncEnumerator<T> items = read(_streams, ended.Token).GetAsyncEnumerator(ended.Token);
        await using (items.ConfigureAwait(false))
        {
            while (await CallAsync(_ => items.MoveNextAsync().AsTask()).ConfigureAwait(false))
            {
                yield return items.Current;
            }
        }
    }

    // A health probe does not wait as long as a request.
    public Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellation) => Probe.CheckAsync(TimeSpan.FromSeconds(2), cancellation);

    public static bool IsOutage(Exception failure) => failure
        is RequestTimedOutException
        or OutcomeUnknownException { Cause: UnknownCause.Deadline }
        or RequestRefusedException { Outcome: ResponseOutcome.NoSuchGroup or ResponseOutcome.Unavailable };

    private Task EnsureSpaceAsync() => Task.Run(() => new SpaceSetup(_client, _settings, _log).RunAsync(_node?.Started ?? Task.CompletedTask));

    private async Task CloseAfterAsync(Task terminated)
    {
        await terminated.ConfigureAwait(false);
        await _client.DisposeAsync().ConfigureAwait(false);
    }
}
