using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>
/// One attempt of a transaction. Its calls run on copies of the entities, and see each other's changes. They may be awaited together.
/// </summary>
public sealed class EntityTransaction
{
    private const int MaxNameLength = 100;

    private readonly SortedDictionary<string, EntityCopy> _copies = new(StringComparer.Ordinal);
    private readonly EntityClient _entities;
    private readonly Hold _hold;
    private readonly TimeLimit _deadline;
    private readonly CancellationToken _cancellation;
    private readonly TransactionHandlers _handlers;
    private readonly RecordedEvents _events = new();
    private bool _hasEnded;
    private string? _firstCall;

    internal EntityTransaction(EntityClient entities, Hold hold, TimeLimit deadline, CancellationToken cancellation)
    {
        _entities = entities;
        _hold = hold;
        _deadline = deadline;
        _cancellation = cancellation;
        Began = entities.Caller.Clock.GetUtcNow();
        Body = new Flow(entities.Services.Flows, entity: null) { Transaction = this };
        Calls = new TransactionCalls(Body);
        Body.ContinuationRunner = Calls.RunContinuation;
        _handlers = new TransactionHandlers(entities, Body);
    }

    /// <summary>
    /// What traces, metrics and the dashboard call the transaction. The default is its first call, such as
    /// "wallet/Debit". Use a few fixed names, without ids or personal data.
    /// </summary>
    public string? Name
    {
        get => field ?? _firstCall;
        set => field = value is { Length: 0 or > MaxNameLength }
            ? throw new ArgumentException($"A name has from 1 to {MaxNameLength} characters.", nameof(value))
            : value;
    }

    internal EntityCaller Caller => _entities.Caller;

    internal DateTimeOffset Began { get; }

    internal Flow Body { get; }

    internal TransactionCalls Calls { get; }

    /// <summary>In order. Read it after the attempt has ended.</summary>
    internal ByteString[] Keys => [.. _copies.Values.Select(copy => copy.Key)];

    /// <summary>In the order of their keys.</summary>
    internal EntityCopy[] Copies
    {
        get
        {
            lock (_copies)
            {
                return [.. _copies.Values];
            }
        }
    }

    /// <summary>Whether it waits in the client's lane when it reaches a hot entity.</summary>
    internal bool MayJoinLane { get; init; }

    /// <summary>The keys of the attempt before, if it waits in the lane.</summary>
    internal ByteString[] EarlierKeys { get; init; } = [];

    /// <summary>Whether it has read an entity past another's hold, and so must not commit.</summary>
    internal bool HasYielded { get; private set; }

    /// <summary>The confirmed read of the idempotency key's stored reply. No handler runs until it has found none.</summary>
    internal Task<CallReply?> FirstReply { get; set; } = Task.FromResult<CallReply?>(null);

    /// <summary>Null unless the transaction has an automatic key.</summary>
    internal CallJournal? Journal { get; init; }

    /// <summary>Null unless it has joined the lane. Read it after the attempt has ended.</summary>
    internal Seat? Seat { get; private set; }

    /// <summary>Whether a filter has turned one of its calls away. Read it after the attempt has ended.</summary>
    internal bool WasRefusedByFilter { get; private set; }

    /// <summary>Whether one of its calls has changed something so far.</summary>
    internal bool HasChanges
    {
        get
        {
            lock (_copies)
            {
                return _copies.Values.Any(copy => copy.Commit?.Outcomes.Count > 0);
            }
        }
    }

    /// <summary>Returns a handle whose calls are part of this transaction.</summary>
    public EntityRef Get<TEntity>(string id)
        where TEntity : Entity => new(_entities, _entities.Types.Require(typeof(TEntity)), id, this);

    /// <summary>Returns a handle by the name under which the nodes have registered the entity's class.</summary>
    public EntityRef Get(string type, string id) => new(_entities, _entities.Types.Require(type), id, this);

    /// <param name="earlier">Those of the attempt before, in the order of their keys.</param>
    internal Task HoldAllAsync(EntityCopy[] earlier)
    {
        foreach (EntityCopy copy in earlier)
        {
            _copies[copy.Key.ToStringUtf8()] = new EntityCopy(copy.Key);
        }

        return Holds.TakeAsync(
            Caller, _hold, Copies, (copy, yields) => copy.LoadAsync(Caller, _hold, yields, _deadline, _cancellation));
    }

    /// <summary>Returns an entity's state as the transaction has it, and has the commit check its version.</summary>
    internal async Task<ByteString> ReadAsync(
        string type, ByteString key, ReadGate gate, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        _firstCall ??= $"{type}/$get";
        return Journal is null
            ? await ReadCopyAsync().ConfigureAwait(false)
            : await Journal.ReadAsync(key, ReadCopyAsync, RequireAccessAsync).ConfigureAwait(false);

        // It takes its place among the entity's calls before it first waits.
        async Task<ByteString> ReadCopyAsync()
        {
            var done = new TaskCompletionSource();
            (EntityCopy copy, Task earlier) = Enqueue(key, done.Task);
            try
            {
                await earlier.ConfigureAwait(false);
                await RequireAccessAsync().ConfigureAwait(false);
                await OpenAsync(_entities.Types.Require(type), copy).ConfigureAwait(false);
                return copy.State.Bytes;
            }
            finally
            {
                done.SetResult();
            }
        }

        async Task RequireAccessAsync()
        {
            try
            {
                await gate.RequireAsync(key, cancellation).ConfigureAwait(false);
            }
            catch (RefusedException)
            {
                WasRefusedByFilter = true;
                throw;
            }
        }
    }

    internal async ValueTask<CallReply> CallAsync(EntityType type, ByteString key, Message message)
    {
        _firstCall ??= $"{type.Name}/{message.Name}";
        var done = new TaskCompletionSource();
        (EntityCopy copy, Task earlier) = Enqueue(key, done.Task);
        try
        {
            bool waits = !earlier.IsCompleted || copy.Row is null;
            await earlier.ConfigureAwait(false);
            await OpenAsync(type, copy).ConfigureAwait(false);
            if (waits)
            {
                await _entities.Services.Flows.SwitchThread();
            }

            (Outcome outcome, StoredState after, UniqueClaim[] claims) = await (_entities.HasNodeCode
                ? RunHereAsync(type, copy, message)
                : RemoteHandlers.RunAsync(_entities.Caller, copy, message, _deadline, _cancellation)).ConfigureAwait(false);
            lock (_copies)
            {
                if (claims is not [])
                {
                    new TransactionClaims(_entities.Caller, _hasEnded ? throw _handlers.Ended() : _copies).Take(copy, claims);
                }

                copy.State = after;
                _events.Add(copy, outcome);
            }

            CallReply reply = outcome.Reply;
            outcome.Reply = null;
            if (outcome.HasEffect())
            {
                copy.Add(outcome);
            }

            return reply;
        }
        catch (RefusedException refusal) when (refusal.IsFromFilter)
        {
            WasRefusedByFilter = true;
            throw;
        }
        finally
        {
            done.SetResult();
        }
    }

    /// <summary>Returns the entities that its handlers have seen.</summary>
    internal EntityCopy[] End(bool keepsChanges)
    {
        lock (_copies)
        {
            _hasEnded = true;
            if (keepsChanges && (Calls.HasOpenCalls || _copies.Values.Any(copy => !copy.LastCall.IsCompleted)))
            {
                throw new InvalidOperationException("The transaction's body has returned before one of its calls. Await every call.");
            }

            IEnumerable<EntityCopy> seen = _copies.Values.Where(copy => copy.Commit is not null);
            if (keepsChanges)
            {
                _events.WritePlaces(seen, _entities.Caller.Runtime);
            }

            return [.. keepsChanges ? seen : seen.Select(copy => copy.WithoutChanges())];
        }
    }

    /// <summary>Whether a confirmed read finds another version of an entity that was loaded without confirmation.</summary>
    internal async Task<bool> HasStaleReadsAsync()
    {
        EntityCopy[] loaded;
        lock (_copies)
        {
            loaded = UnconfirmedLoads.AreAllowedBy(_hold) ? [.. _copies.Values.Where(copy => copy.Row is not null)] : [];
        }

        IEnumerable<Task<EntityRow>> reads = loaded.Select(copy => _entities.Caller.LoadAsync(copy.Key, _deadline.Remaining, _cancellation));
        EntityRow[] rows = await Task.WhenAll(reads).ConfigureAwait(false);
        return loaded.Zip(rows).Any(each => each.First.Row!.Version != each.Second.Version);
    }

    internal void Release()
    {
        lock (_copies)
        {
            _hasEnded = true;
        }

        Seat?.Offer.TrySetResult(null);
        _handlers.AbandonAll();
        foreach (EntityCopy copy in _hold.DurationMs > 0 ? [.. _copies.Values] : (EntityCopy[])[])
        {
            _ = copy.TryReleaseAsync(_entities.Caller, _hold);
        }
    }

    private async Task<(Outcome, StoredState, UniqueClaim[])> RunHereAsync(EntityType type, EntityCopy copy, Message message)
    {
        (Outcome outcome, StoredState after) = await _handlers.RunAsync(type, copy.Key, copy.State, message, copy.Row!).ConfigureAwait(false);
        GainedValue[] gained = UniqueValues.GainedBy(type, copy.State.Bytes, after.Bytes);
        return (outcome, after, await UniqueValues.ClaimAsync(_entities.Caller, type, copy.Key, gained, _deadline.Remaining).ConfigureAwait(false));
    }

    private (EntityCopy Copy, Task Earlier) Enqueue(ByteString key, Task call)
    {
        lock (_copies)
        {
            if (_hasEnded)
            {
                Body.Report(_handlers.Ended());
                throw _handlers.Ended();
            }

            string name = key.ToStringUtf8();
            EntityCopy copy = _copies.GetValueOrDefault(name) ?? (_copies[name] = new EntityCopy(key));
            (Task earlier, copy.LastCall) = (copy.LastCall, call);
            return (copy, earlier);
        }
    }

    private async Task RequireUnusedKeyAsync()
    {
        if (await FirstReply.ConfigureAwait(false) is not null)
        {
            throw new OperationCanceledException("The transaction is a repeat, and its caller gets the first result.");
        }
    }

    private async ValueTask OpenAsync(EntityType type, EntityCopy copy)
    {
        if (copy.Row is null)
        {
            await LoadAsync(copy).ConfigureAwait(false);
        }

        await RequireUnusedKeyAsync().ConfigureAwait(false);
        copy.Commit ??= type.NewCommit(copy.Row!.Version);
    }

    private async Task LoadAsync(EntityCopy copy)
    {
        // The others in a round must not wait for this transaction's key.
        if (!FirstReply.IsCompleted && _entities.Caller.Lane.HotKeys.Contains(copy.Key))
        {
            await RequireUnusedKeyAsync().ConfigureAwait(false);
        }

        TransactionRound? round = null;
        if (SeatFor(copy.Key) is { Turn.Task: var turn })
        {
            copy.IsAwaited = true;
            Task waited = turn.WaitAsync(_deadline.Remaining, _entities.Caller.Clock, _cancellation);
            await TransactionLane.WaitAsync(waited, Seat!).ConfigureAwait(false);
            _cancellation.ThrowIfCancellationRequested();
            if (!turn.IsCompleted)
            {
                throw new RequestTimedOutException($"The transaction did not get its turn at '{copy.Key.ToStringUtf8()}'.");
            }

            round = await turn.ConfigureAwait(false);
            if (round?.TryShare(copy) == true)
            {
                return;
            }
        }

        // The entity's holder may be waiting for what this attempt, or its round, holds.
        bool yields = (_hold.DurationMs > 0 || round is not null) && Caller.Upgraded.Own(copy.Key);
        await copy.LoadAsync(Caller, _hold, yields, _deadline, _cancellation).ConfigureAwait(false);
        if (copy.HasYielded)
        {
            // The body goes on, so that the next attempt knows all its entities.
            HasYielded = true;
            Seat?.Offer.TrySetResult(null);
            EntityRow row = await Caller.LoadAsync(copy.Key, _deadline.Remaining, _cancellation).ConfigureAwait(false);
            copy.Begin(Caller, row);
        }
    }

    /// <summary>Joins the lane at the first hot entity. From then on every entity waits for the turn, since the round may have changed it.</summary>
    private Seat? SeatFor(ByteString key)
    {
        TransactionLane lane = _entities.Caller.Lane;
        lock (_copies)
        {
            if (Seat is null && MayJoinLane && !_hasEnded
                && EarlierKeys.Prepend(key).FirstOrDefault(lane.HotKeys.Contains) is { } hot)
            {
                Seat = new Seat(hot, [.. Keys, .. EarlierKeys], _deadline);
                lane.Join(Seat);
            }

            return Seat;
        }
    }
}
