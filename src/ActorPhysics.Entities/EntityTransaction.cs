using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>
/// One attempt of a transaction. Its calls run on copies of the entities, and see each other's changes. They may be awaited together.
/// </summary>
public sealed class EntityTransaction : IEnclosingTransaction
{
    private const int MaxNameLength = 100;

    private readonly EntityClient _entities;
    private readonly TransactionHandlers _handlers;
    private string? _firstCall;
    private ExceptionDispatchInfo? _readFault;

    internal EntityTransaction(EntityClient entities, CopyLoader loads, bool isShared = false)
        : this(entities, loads, new Flow(entities.Services.Flows, entity: null), outer: null, isShared)
    {
    }

    private EntityTransaction(
        EntityClient entities, CopyLoader loads, Flow body, EntityTransaction? outer, bool isShared)
    {
        _entities = entities;
        Loads = loads;
        Outer = outer;
        Copies = new TransactionCopies(entities.Caller, outer?.Copies) { IsShared = isShared };
        Began = entities.Caller.Clock.GetUtcNow();
        Body = body;
        Calls = new TransactionCalls(body);
        body.Transaction = this;
        body.ContinuationRunner = Calls.RunContinuation;
        _handlers = new TransactionHandlers(entities, body);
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

    /// <summary>The flow of its body, or of the handler whose calls it has.</summary>
    internal Flow Body { get; }

    /// <summary>Null unless it has the calls of one handler.</summary>
    internal EntityTransaction? Outer { get; }

    /// <summary>Null unless it has the calls of one handler.</summary>
    internal RunningState? Own { get; private init; }

    internal TransactionCalls Calls { get; }

    internal TransactionCopies Copies { get; }

    internal CopyLoader Loads { get; }

    /// <summary>Null until it has queried a partition.</summary>
    internal TransactionQueries? Queries { get; private set; }

    /// <summary>Null unless the transaction has an automatic key.</summary>
    internal CallJournal? Journal { get; init; }

    /// <summary>Whether a filter has turned one of its calls away. Read it after the attempt has ended.</summary>
    internal bool WasRefusedByFilter { get; private set; }

    /// <summary>Whether one of its calls has changed something so far.</summary>
    internal bool HasChanges => Array.Exists(Copies.All, static copy => copy.Commit?.Outcomes.Count > 0);

    /// <summary>
    /// Why a handler's call got no state from a shard. Whatever the handler has made of it does not count.
    /// </summary>
    internal Exception? ReadFault => _readFault?.SourceException;

    /// <summary>Returns a handle whose calls are part of this transaction.</summary>
    public EntityRef Get<TEntity>(string id)
        where TEntity : Entity => new(_entities, _entities.Types.Require(typeof(TEntity)), id, this);

    /// <summary>Returns a handle by the name under which the nodes have registered the entity's class.</summary>
    public EntityRef Get(string type, string id) => new(_entities, _entities.Types.Require(type), id, this);

    EntityTransaction IEnclosingTransaction.Open() => this;

    /// <summary>Returns the transaction for the calls of a handler that runs in this one.</summary>
    internal EntityTransaction BeginInner(Flow handler, RunningState own) =>
        new(_entities, Loads, handler, this, isShared: false) { Own = own };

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
                ByteString? changed = await (FindRunning(key)?.ReadAsync() ?? Task.FromResult<ByteString?>(null))
                    .ConfigureAwait(false);
                await earlier.ConfigureAwait(false);
                await RequireAccessAsync().ConfigureAwait(false);
                await OpenAsync(_entities.Types.Require(type), copy).ConfigureAwait(false);
                return changed ?? copy.State.Bytes;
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

    /// <summary>
    /// Reads a stored page of a partition. Its entities join the transaction, so that a call needs no load, a repeated
    /// attempt holds them, and their erasure finds a result that was made of them.
    /// </summary>
    internal async Task<ScanPage> ReadStoredAsync(
        EntityType type, Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        _firstCall ??= $"{type.Name}/$query";
        Loads.LeaveLane(Copies);
        lock (Copies.Gate)
        {
            Queries ??= Copies.HasEnded ? throw _handlers.Ended() : new TransactionQueries(Caller);
        }

        ScanPage page = await Queries.ReadAsync(scan, deadline, cancellation).ConfigureAwait(false);
        await Loads.RequireUnusedKeyAsync().ConfigureAwait(false);
        await Task.WhenAll(page.Rows.Concat(page.Outdated).Where(static row => row.Version != 0).Select(JoinAsync))
            .ConfigureAwait(false);
        return page;

        Task JoinAsync(EntityRow row)
        {
            lock (Copies.Gate)
            {
                // Only its activation knows what has ended the waits of a process.
                if (Copies.Open(row.Key) is { Row: null, LastCall.IsCompleted: true } copy && !type.IsProcess)
                {
                    copy.Begin(Caller, new EntityRow(row) { MachineVersion = EntityVersions.Release07 });
                }
            }

            return ShareAsync(_entities.Types.Require(type.Name), row.Key);
        }
    }

    internal async Task<T> ReadOuterAsync<T>(Task<T> read)
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not EntityException)
        {
            _readFault ??= ExceptionDispatchInfo.Capture(fault);
            throw;
        }
    }

    internal async ValueTask<CallReply> CallAsync(EntityType type, ByteString key, Message message)
    {
        _firstCall ??= $"{type.Name}/{message.Name}";
        RequireNoCycle(key);
        var done = new TaskCompletionSource();
        (EntityCopy copy, Task earlier) = Enqueue(key, done.Task);
        try
        {
            bool waits = !earlier.IsCompleted;
            await earlier.ConfigureAwait(false);
            ValueTask opened = OpenAsync(type, copy);
            waits |= !opened.IsCompleted;
            await opened.ConfigureAwait(false);
            for (; ; waits = true)
            {
                if (waits)
                {
                    await _entities.Services.Flows.SwitchThread();
                }

                if (await TryRunAsync(type, copy, message).ConfigureAwait(false) is { } reply)
                {
                    return reply;
                }
            }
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

    /// <summary>
    /// Throws unless the code has awaited all its calls, and seen their failures. Call it after that has returned.
    /// </summary>
    internal async Task RequireAwaitedAsync()
    {
        // The other half is left for the commit.
        var patience = new TimeLimit(Caller.Clock, TimeLimit.Finite(Loads.Deadline.Remaining) / 2);
        await Calls.WaitForLeftTasksAsync(patience, Caller.Clock, Loads.GetCancellation()).ConfigureAwait(false);
        Calls.ThrowUnseenFailure();
        if (Outer is not null)
        {
            RequireNoOpenCall();
        }
    }

    /// <summary>Ends a handler's calls, and waits until none of them uses the outer transaction any more.</summary>
    internal async Task EndInnerAsync()
    {
        Copies.Close();
        _handlers.AbandonAll();
        await Task.WhenAll(Copies.All.Select(static copy => copy.LastCall)).ConfigureAwait(false);
        _readFault?.Throw();
    }

    /// <summary>Returns the entities that its handlers have seen.</summary>
    internal EntityCopy[] End(bool keepsChanges)
    {
        Copies.Close();
        if (keepsChanges)
        {
            RequireNoOpenCall();
        }

        return Copies.End(keepsChanges);
    }

    internal void Release()
    {
        Copies.Close();
        _handlers.AbandonAll();
        Loads.Release(Copies);
    }

    private void RequireNoOpenCall()
    {
        if (Calls.HasOpenCalls || Array.Exists(Copies.All, static copy => !copy.LastCall.IsCompleted))
        {
            string code = Outer is null ? "transaction's body" : "handler";
            throw new InvalidOperationException($"The {code} has returned before one of its calls. Await every call.");
        }
    }

    /// <summary>Null unless a handler of the entity waits for this transaction.</summary>
    private RunningState? FindRunning(ByteString key) => Own?.Key == key ? Own : Outer?.FindRunning(key);

    private void RequireNoCycle(ByteString key)
    {
        if (FindRunning(key) is not null)
        {
            throw new InvalidOperationException(
                $"A handler of '{key.ToStringUtf8()}' waits for this call, so the entity cannot take it. Pass what "
                + "is needed in the request and the reply, or use Send.");
        }
    }

    /// <summary>Null if the handler must run again.</summary>
    private async ValueTask<CallReply?> TryRunAsync(EntityType type, EntityCopy copy, Message message)
    {
        var flow = new Flow(_entities.Services.Flows, copy.Key);
        StoredState before;
        lock (Copies.Gate)
        {
            before = copy.State;
        }

        try
        {
            HandlerResult result = await (_entities.HasNodeCode
                ? _handlers.RunAsync(this, flow, type, copy, before, message)
                : RemoteHandlers.RunAsync(Caller, copy, message, Loads.Deadline, Loads.GetCancellation()))
                .ConfigureAwait(false);
            lock (Copies.Gate)
            {
                if (Copies.HasEnded)
                {
                    throw _handlers.Ended();
                }

                if (!Copies.TryConclude(copy, before, result, flow.Transaction?.Copies))
                {
                    return null;
                }

                CallReply reply = result.Outcome.Reply;
                result.Outcome.Reply = null;
                if (result.Outcome.HasEffect())
                {
                    copy.Add(result.Outcome);
                }

                return reply;
            }
        }
        catch (Exception) when (flow.Transaction is { ReadFault: null } inner && !Copies.HasEnded)
        {
            if (Copies.TryConcludeFailure(inner.Copies))
            {
                throw;
            }

            return null;
        }
    }

    private (EntityCopy Copy, Task Earlier) Enqueue(ByteString key, Task call)
    {
        if (!Copies.TryEnqueue(key, call, out EntityCopy? copy, out Task earlier))
        {
            Body.Report(_handlers.Ended());
            throw _handlers.Ended();
        }

        return (copy, earlier);
    }

    /// <summary>
    /// Returns a copy whose version the commit checks. It waits for the entity's calls only until it is loaded, since
    /// one of them may be waiting for the caller.
    /// </summary>
    private async Task<EntityCopy> ShareAsync(EntityType type, ByteString key)
    {
        var done = new TaskCompletionSource();
        (EntityCopy copy, Task earlier) = Copies.Open(key) is { Row: not null } loaded
            ? (loaded, Task.CompletedTask)
            : Enqueue(key, done.Task);
        try
        {
            await earlier.ConfigureAwait(false);
            await OpenAsync(type, copy).ConfigureAwait(false);
            return copy;
        }
        finally
        {
            done.SetResult();
        }
    }

    private async ValueTask OpenAsync(EntityType type, EntityCopy copy)
    {
        if (copy.Row is null && Outer is not null)
        {
            EntityCopy shared = await ReadOuterAsync(Outer.ShareAsync(type, copy.Key)).ConfigureAwait(false);
            lock (Copies.Gate)
            {
                copy.BeginFrom(shared);
            }
        }
        else if (copy.Row is null)
        {
            await Loads.LoadAsync(type, copy, Copies).ConfigureAwait(false);
        }

        await Loads.RequireUnusedKeyAsync().ConfigureAwait(false);
        lock (Copies.Gate)
        {
            copy.Commit ??= type.NewCommit(copy.Row!.Version);
        }
    }
}
