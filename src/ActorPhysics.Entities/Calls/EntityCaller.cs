using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Activities;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Watches;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Entities.EntityRequest.OperationOneofCase;

namespace ActorPhysics.Entities.Calls;

/// <summary>Sends calls to activations and requests to the machine, and numbers each call so that it takes effect once. Thread-safe.</summary>
internal sealed class EntityCaller(ActorPhysicsClient client)
{
    private readonly ulong _id = client.Options.Runtime.NextId() | 1;
    private readonly OpenCalls _open = new(client.Options.Clock);

    private readonly ConcurrentDictionary<(ByteString Type, KeyRange Range), ChangeNotifier> _notifiers = [];

    // Known only after a shard has refused a call as too old.
    private readonly GroupTime _shardTime = new(client.Options.Clock);

    public ActorPhysicsClient Client => client;

    public SpaceClient Space { get; } = new(client, EntityEnvelope.Name) { ScansWaitOutOverload = true };

    public TransactionClient Transactions { get; } = client.TransactionsBy(new ClientTransactionCarrier(client, isPatient: true));

    public TransactionLane Lane => LazyInitializer.EnsureInitialized(ref field, () => new TransactionLane(this));

    public ShardNotes Shards => LazyInitializer.EnsureInitialized(ref field, () => new ShardNotes(this));

    public ShardPages Pages => LazyInitializer.EnsureInitialized(ref field, () => new ShardPages(this));

    /// <summary>Whether this is a node's own client, so that its transactions run the nodes' code.</summary>
    public bool IsOfNode { get; init; }

    public TenantRule Tenants { get; init; } = TenantRule.ByConvention;

    /// <summary>Whether a destination limits the calls of each key. Only a node knows that one does not.</summary>
    public Func<string, bool> MayBeLimited { get; set; } = static _ => true;

    /// <summary>Null unless this is the client of a node that has metrics.</summary>
    public CallMeter? Meter { get; set; }

    /// <summary>Null unless this is the client of a node that serves reads from its own replicas.</summary>
    public ILocalReader? Local { get; set; }

    /// <summary>What the node's orderly stop waits for, beside running calls.</summary>
    public Task WorkBeforeStop { get; set; } = Task.CompletedTask;

    public RunningConsumers Consumers => LazyInitializer.EnsureInitialized(ref field, () => new RunningConsumers(this));

    public UniqueLocks Locks => LazyInitializer.EnsureInitialized(ref field, () => new UniqueLocks(this));

    public ProgressClient Progress => LazyInitializer.EnsureInitialized(ref field, () => new ProgressClient(this));

    public TimeProvider Clock => client.Options.Clock;

    public ClientRuntime Runtime => client.Options.Runtime;

    private bool IsDebugged => Debugging.IsOn && !Runtime.IsSimulated;

    private long NowMs => Clock.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Whether the request was sent more than once, and another copy may have taken effect or may still do so.</summary>
    public static bool HasOpenCopies(Reply<ReadOnlyMemory<byte>> response) => response.HasOpenAttempts;

    /// <summary>As <see cref="Debugging.Extend"/>, except in the simulator, where a seed must run the same under a debugger.</summary>
    public TimeSpan AllowBreakpoints(TimeSpan limit) => IsDebugged ? Debugging.Extend(limit) : limit;

    /// <param name="origin">With the idempotency key, if there is one.</param>
    public ValueTask<CallReply> CallAsync(
        ByteString key, Message message, Origin origin, TimeSpan timeout, CancellationToken cancellation, CallCertificate? certificate = null) =>
        CallAsync(new EntityCall { Key = key, Origin = origin, Message = message }, timeout, cancellation, certificate);

    /// <param name="call">With a message and an origin.</param>
    /// <param name="certificate">Receives the call's certificate. Null asks for none.</param>
    /// <param name="numbered">
    /// From <see cref="Open"/>, if the call has been sent in a run. It is closed when this ends.
    /// </param>
    public async ValueTask<CallReply> CallAsync(
        EntityCall call, TimeSpan timeout, CancellationToken cancellation, CallCertificate? certificate = null,
        OpenCall? numbered = null)
    {
        var deadline = new TimeLimit(Clock, timeout);
        (ByteString key, Origin origin) = (call.Key, call.Origin);
        call.WantsCertificate = certificate is not null;
        KeyOwner.Claim(origin);
        ReadPredictor? predictor = Local?.PredictorOf(call);

        // The caller of an HTTP request can do more with a refusal now than with a timeout later.
        TimeSpan? patience = CallWatch.Current is null || timeout < TimeSpan.Zero ? null : timeout;
        OpenCall open = numbered ?? _open.Add(key, isRead: predictor is { ExpectsRead: true }, patience);
        try
        {
            if (numbered is null && open.Turn is { } turn)
            {
                await WaitForTurnAsync(turn.Task, deadline, cancellation).ConfigureAwait(false);
            }

            if (open.MayRunLocally
                && await Local!.TryCallAsync(call, predictor!, deadline.Remaining, cancellation).ConfigureAwait(false) is { } local)
            {
                return local;
            }

            Stamp(origin, key, open);
            while (true)
            {
                Reply<ReadOnlyMemory<byte>> response =
                    await SendAsync(call, deadline.Remaining, cancellation).ConfigureAwait(false);
                CallReply reply = CallReply.Parser.ParseFrom(response.Result.Span);

                // A copy that is still on its way could succeed after this one was refused, unless the refusal is stored.
                call.MustRecord |= response.HasOpenAttempts;
                if (!call.MustRecord)
                {
                    predictor?.OnLeaderReplied(reply);
                }

                if (reply.Kind == ReplyKind.TooOld)
                {
                    _shardTime.Learn(new LogTime(reply.Time));
                    origin.SentAt = call.MustRecord || deadline.IsPast ? throw new RequestTimedOutException("The call is older than the entity's receipts.") : reply.Time;
                }
                else if (reply.IsRecorded || !call.MustRecord)
                {
                    EffectWatch.Note(reply);
                    certificate?.Take(response, reply);
                    return reply;
                }
            }
        }
        catch (Exception fault) when (call.MustRecord && fault is RequestException { MayHaveTakenEffect: false } or OperationCanceledException or ObjectDisposedException)
        {
            EffectWatch.Note(mayHaveTakenEffect: true);
            throw new OutcomeUnknownException(fault is OperationCanceledException ? UnknownCause.Cancellation : UnknownCause.LaterRefusal, fault.Message, cancellation);
        }
        catch (RequestException failure)
        {
            EffectWatch.Note(failure.MayHaveTakenEffect);
            throw;
        }
        finally
        {
            _open.Remove(key, open);
        }
    }

    /// <summary>
    /// Numbers a call of a <see cref="CallRun"/>. It waits for no turn, because the entity takes only what it has room
    /// for.
    /// </summary>
    public OpenCall Open(EntityCall call)
    {
        OpenCall open = _open.Add(call.Key, isRead: false);
        Stamp(call.Origin, call.Key, open);
        return open;
    }

    public void Close(EntityCall call, OpenCall open) => _open.Remove(call.Key, open);

    public ValueTask<Reply<ReadOnlyMemory<byte>>> SendAsync(EntityCall call, TimeSpan timeout, CancellationToken cancellation) =>
        Submit(RequestKind.Entity, call.Key, call, timeout, cancellation);

    /// <summary>Sends a command, or a linearizable query, about one key.</summary>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> AskShardAsync(EntityRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        if (Local is { } local
            && request.OperationCase is Operation.Load or Operation.Items or Operation.History or Operation.Receipt
            or Operation.Check or Operation.Scan)
        {
            return QueryLocallyFirstAsync(local, request, new TimeLimit(Clock, timeout), cancellation);
        }

        RequestKind kind = EntityRequests.IsCommand(request) ? RequestKind.Command : RequestKind.Read;
        return Submit(kind, request.Key, request, timeout, cancellation);
    }

    /// <summary>A linearizable read of an entity's row, past its activation.</summary>
    public async Task<EntityRow> LoadAsync(ByteString key, TimeSpan timeout, CancellationToken cancellation)
    {
        Reply<ReadOnlyMemory<byte>> row =
            await AskShardAsync(new EntityRequest { Key = key, Load = true }, timeout, cancellation).ConfigureAwait(false);
        return EntityRow.Parser.ParseFrom(row.Result.Span);
    }

    /// <summary>A linearizable read. Returns null if the entity has no such receipt.</summary>
    public async Task<Receipt?> ReadReceiptAsync(ByteString key, ByteString name, TimeSpan timeout, CancellationToken cancellation)
    {
        Reply<ReadOnlyMemory<byte>> stored =
            await AskShardAsync(new EntityRequest { Key = key, Receipt = name }, timeout, cancellation).ConfigureAwait(false);
        return Receipt.Parser.ParseFrom(stored.Result.Span) is { Reply: not null } receipt ? receipt : null;
    }

    /// <summary>Asks one of the shards' nodes what its build expects of stored states.</summary>
    public async Task<Schemas> ReadSchemasAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        ByteString anyKey = ByteString.CopyFromUtf8(EntityEnvelope.Name);
        Reply<ReadOnlyMemory<byte>> own = await Submit(RequestKind.EntitySchemas, anyKey, new Schemas(), timeout, cancellation).ConfigureAwait(false);
        return Schemas.Parser.ParseFrom(own.Result.Span);
    }

    /// <summary>Asks one of the shards' nodes whether some work of the entity is set aside.</summary>
    public async Task<bool> HasWorkSetAsideAsync(ByteString key, TimeSpan timeout, CancellationToken cancellation)
    {
        Reply<ReadOnlyMemory<byte>> activity =
            await Submit(RequestKind.EntityActivity, key, new ReadActivity(), timeout, cancellation).ConfigureAwait(false);
        return NodeActivity.Parser.ParseFrom(activity.Result.Span).SetAside.Any(work => work.Entity == key);
    }

    /// <summary>Tells one of the shards' nodes how this client's consumers get on.</summary>
    public async Task ReportAsync(ReadActivity report)
    {
        ByteString anyKey = ByteString.CopyFromUtf8(EntityEnvelope.Name);
        await Submit(RequestKind.EntityActivity, anyKey, report, client.Options.RequestTimeout, CancellationToken.None).ConfigureAwait(false);
    }

    /// <param name="key">An entity's key, or "type/".</param>
    public ChangeNotifier NotifierOf(ByteString key, KeyRange range)
    {
        ByteString type = ByteString.CopyFrom(key.Span[..(EntityRequests.TypeOf(key.Span).Length + 1)]);
        return _notifiers.GetOrAdd((type, range), static (each, caller) => new ChangeNotifier(caller, each.Type, each.Range), this);
    }

    /// <summary>Waits for the space, which a new cluster has yet to create.</summary>
    public Task<ShardMap> MapAsync(TimeSpan timeout, CancellationToken cancellation) => client.MapOfAsync(Space.Route, isFresh: false, timeout, cancellation, isPatient: true);

    /// <summary>By the client's map, which may be stale. Null until it has one.</summary>
    public GroupId? FindGroup(ByteString key)
    {
        lock (client.GetCore().Gate)
        {
            return Space.Route.Cache.Find(EntityEnvelope.PlaceOf(key.Span));
        }
    }

    public ValueTask<Reply<ReadOnlyMemory<byte>>> Submit(
        RequestKind kind, ByteString key, IMessage payload, TimeSpan timeout, CancellationToken cancellation,
        ReadLevel? level = null)
    {
        PendingRequest request = client.Prepare(kind, default, EntityRequests.Encode(payload), timeout);
        (request.Space, request.Key, request.IsPatient) = (Space.Route, EntityEnvelope.PlaceOf(key), true);
        request.ReadLevel = level ?? request.ReadLevel;
        return client.GetCore().Submit(request, cancellation);
    }

    private async ValueTask<Reply<ReadOnlyMemory<byte>>> QueryLocallyFirstAsync(
        ILocalReader local, EntityRequest query, TimeLimit deadline, CancellationToken cancellation) =>
        await local.TryQueryAsync(query, deadline.Remaining, cancellation).ConfigureAwait(false)
        ?? await Submit(RequestKind.Read, query.Key, query, deadline.Remaining, cancellation).ConfigureAwait(false);

    private async Task WaitForTurnAsync(Task turn, TimeLimit deadline, CancellationToken cancellation)
    {
        await turn.WaitAsync(deadline.Remaining, Clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        if (!turn.IsCompleted || deadline.IsPast)
        {
            throw new RequestTimedOutException($"The call was not sent, because {OpenCalls.MaxSent} earlier ones to its entity had no reply yet.");
        }
    }

    private void Stamp(Origin origin, ByteString key, OpenCall call)
    {
        origin.CompletedThrough = _open.CompletedThrough(key);
        if (origin.Sequence == call.Sequence)
        {
            // The call has been sent in a run, and its age counts from then.
            return;
        }

        origin.Caller = _id;
        origin.SentAt = Math.Max((ulong)Math.Max(1, NowMs), _shardTime.Now?.UnixMilliseconds ?? 0);
        origin.Sequence = call.Sequence;
        if (IsDebugged)
        {
            // The shard counts the call's age, and the life of its receipt, from this time.
            origin.SentAt += (ulong)Debugging.LongestPause.TotalMilliseconds;
        }
    }
}
