using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>Something that an entity has recorded, or the mark that it was erased.</summary>
/// <param name="Number">Its place in the entity's history, from 1. Only a restore from a backup makes a number come again.</param>
/// <param name="Time">When it was committed.</param>
/// <param name="Value">Null if the entity was erased here. Its earlier events are gone, so remove what you have made of them.</param>
public sealed record EntityEvent<TEvent>(string Id, long Number, DateTimeOffset Time, TEvent? Value)
    where TEvent : class
{
    [MemberNotNullWhen(false, nameof(Value))]
    public bool IsErasure => Value is null;

    /// <summary>The <see cref="RequestValues"/> under which it was recorded.</summary>
    public IReadOnlyDictionary<string, string> Values { get; init; } = RequestValues.None;

    /// <summary>Resumes <see cref="EntityEvents{TEvent}.FollowAsync"/> after this event. It is empty in a history.</summary>
    public string Token { get; init; } = "";
}

/// <summary>
/// The events of one entity type. They are kept until their entity is erased, so a reader may be behind for any time. Each entity's events come in
/// order. Thread-safe. See docs/guide/entities-events.md.
/// </summary>
public sealed class EntityEvents<TEvent>
    where TEvent : class
{
    private readonly EntityClient _entities;
    private readonly EntityType _type;

    internal EntityEvents(EntityClient entities, EntityType type)
    {
        if (typeof(TEvent).Assembly == typeof(object).Assembly)
        {
            throw new ArgumentException($"{typeof(TEvent).Name} does not say where the events' classes are. Give them a base type or an interface.");
        }

        _entities = entities;
        _type = type;
        Feed = new EventFeed(entities, type);
    }

    internal EventFeed Feed { get; }

    internal string TypeName => _type.Name;

    /// <summary>Yields one entity's events, oldest first, and ends after the last.</summary>
    /// <param name="after">An <see cref="EntityEvent{TEvent}.Number"/>, to go on from there.</param>
    public IAsyncEnumerable<EntityEvent<TEvent>> HistoryAsync(string id, long after = 0, CancellationToken cancellation = default) =>
        ReadHistoryAsync(id, after, new ReadGate(_entities, _type, EntityReadKind.Events), cancellation);

    private async IAsyncEnumerable<EntityEvent<TEvent>> ReadHistoryAsync(
        string id, long after, ReadGate gate, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after);
        ByteString key = _type.KeyOf(id);
        await gate.RequireAsync(key, cancellation).ConfigureAwait(false);
        await _entities.RequireKnownAsync(_type, cancellation).ConfigureAwait(false);
        for (bool hasMore = after < long.MaxValue; hasMore;)
        {
            var query = new EntityRequest { Key = key, History = new ReadHistory { After = after } };
            Reply<ReadOnlyMemory<byte>> reply = await _entities.Caller.AskShardAsync(query, _entities.Timeout, cancellation).ConfigureAwait(false);
            HistoryPage page = HistoryPage.Parser.ParseFrom(reply.Result.Span);
            hasMore = page.HasMore;
            foreach (EventRow row in page.Events)
            {
                after = row.Number;
                if (Decode(key, row, token: "") is { } happened)
                {
                    yield return happened;
                }
            }
        }
    }

    /// <summary>Yields the events of all entities from the first on, and then waits for new ones. It outlasts failovers and splits.</summary>
    /// <param name="after">An <see cref="EntityEvent{TEvent}.Token"/>, to go on from there without a gap or a repeat.</param>
    /// <exception cref="EntityException">This build cannot read an event, or the cluster has lost the history that it has followed.</exception>
    public IAsyncEnumerable<EntityEvent<TEvent>> FollowAsync(string? after = null, CancellationToken cancellation = default) =>
        ReadFeedAsync(after, new ReadGate(_entities, _type, EntityReadKind.Events), cancellation);

    private async IAsyncEnumerable<EntityEvent<TEvent>> ReadFeedAsync(
        string? after, ReadGate gate, [EnumeratorCancellation] CancellationToken cancellation)
    {
        FeedOffset offset = await Feed.ParseAsync(after, cancellation).ConfigureAwait(false);

        // The reader's own history also has the anchors of entities that a read filter hides, so the tokens get another.
        FeedHistory shown = offset.History;
        while (true)
        {
            foreach (StoredEvent stored in await WaitForEventsAsync(offset, cancellation).ConfigureAwait(false))
            {
                offset = stored.After;
                if (!await gate.AllowsAsync(stored.Key, cancellation).ConfigureAwait(false))
                {
                    continue;
                }

                shown = shown.WithAnchorIn(offset.History, EntityFeedCheck.SubjectOf(stored.Key));
                if (Decode(stored.Key, stored.Row, Feed.TokenOf(offset.With(shown))) is { } happened)
                {
                    yield return happened;
                }
            }
        }
    }

    /// <summary>
    /// Hands each event to a function at least once, from where the consumer of this name has stopped. Any number of processes may run it, and
    /// one works at a time. It ends only by an exception. See also <c>AddEventConsumer</c>, which starts it again.
    /// </summary>
    /// <param name="handle">If it throws, the position stays before that event. Its token is cancelled if another process may take over.</param>
    public Task ConsumeAsync(string name, Func<EntityEvent<TEvent>, CancellationToken, Task> handle,
        CancellationToken cancellation = default) =>
        ConsumeAsync(name, ConsumerStart.Unspecified, handle, cancellation);

    /// <summary>As the other overload, for a consumer that is added when events exist already.</summary>
    public Task ConsumeAsync(
        string name, ConsumerStart start, Func<EntityEvent<TEvent>, CancellationToken, Task> handle,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(handle);
        NamedConsumer consumer = ConsumerOf(name);
        var id = new ConsumerId(_type.Name, name, IsProjection: false);
        EventAttempts attempts = AttemptsOf(id, cancellation);
        return consumer.RunAsync(attempts, HandleOrPassAsync, cancellation);

        Task HandleOrPassAsync(StoredEvent stored, CancellationToken token) => (consumer.IsOlder(stored), start) switch
        {
            (false, _) or (_, ConsumerStart.FirstEvent) =>
                HandleAsync(id, stored, happened => handle(happened, token)),
            (_, ConsumerStart.NewEvents) => Task.CompletedTask,
            _ => Decode(stored) is { IsErasure: false } ? throw consumer.NeedsStart(stored) : Task.CompletedTask,
        };
    }

    internal NamedConsumer ConsumerOf(string name) => new(_entities, _type, Names.Require(name, "consumer's name"));

    /// <summary>Lists a consumer or a projection for the operator, until it is cancelled.</summary>
    internal EventAttempts AttemptsOf(ConsumerId id, CancellationToken run) => new(_entities, id, _entities.Caller.Consumers.Add(id, run));

    /// <summary>Runs a consumer's function under the event's values, in a span that links to its trace.</summary>
    internal Task HandleAsync(ConsumerId consumer, StoredEvent stored, Func<EntityEvent<TEvent>, Task> handle)
    {
        var work = new Work(WorkKind.Consumer, stored.Key, consumer.Name, (ushort)stored.Row.Number);
        return _entities.Crashes.RunAsync(work, _entities.Services.Flows, () => DecodeAndHandleAsync(consumer, stored, handle));
    }

    private async Task DecodeAndHandleAsync(
        ConsumerId consumer, StoredEvent stored, Func<EntityEvent<TEvent>, Task> handle)
    {
        if (Decode(stored) is not { } happened)
        {
            return;
        }

        using RequestValues.Scope values = stored.Row.Event.Context.Enter();

        // Events reuse their numbers after a restore, but not with the same time.
        using var keys = new KeyScope($"{consumer}\0{happened.Id}\0{stored.Row.Number} {stored.Row.Time}")
        {
            Subject = $"the consumer '{consumer.Name}' for event {stored.Row.Number} of '{stored.Key.ToStringUtf8()}'",
        };
        using Activity? span = EntitySpans.StartConsumer(consumer.Name, _type.Name, happened.Id, stored.Row.Event);
        try
        {
            await handle(happened).ConfigureAwait(false);
            await keys.ReportMissedChangeAsync().ConfigureAwait(false);
        }
        catch (Exception fault) when (span is not null)
        {
            span.Fail(fault);
            throw;
        }
    }

    private async Task<List<StoredEvent>> WaitForEventsAsync(FeedOffset after, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await Feed.ReadAsync(after, waits: true, cancellation).ConfigureAwait(false);
            }
            catch (RequestTimedOutException) when (!cancellation.IsCancellationRequested)
            {
                // The cluster has answered before, so this is an outage.
            }
        }
    }

    private EntityEvent<TEvent>? Decode(StoredEvent stored) => Decode(stored.Key, stored.Row, Feed.TokenOf(stored.After));

    /// <summary>Null if the event is not wanted.</summary>
    private EntityEvent<TEvent>? Decode(ByteString key, EventRow row, string token)
    {
        string id = _type.IdOf(key);
        try
        {
            bool isErasure = row.Event.Name.Length == 0;
            Type? type = isErasure ? null : EventClasses<TEvent>.Find(row.Event.Name);
            TEvent? value = type is null ? null : (TEvent)EventCodec.Decode(type, row.Event);
            var time = DateTimeOffset.FromUnixTimeMilliseconds((long)row.Time);
            return isErasure || value is not null ? new(id, row.Number, time, value) { Values = row.Event.Context.ToValues(), Token = token } : null;
        }
        catch (EntityException fault)
        {
            throw new EntityException(fault.Failure, $"Event {row.Number} of '{_type.Name}/{id}': {fault.Message}", fault);
        }
    }
}
