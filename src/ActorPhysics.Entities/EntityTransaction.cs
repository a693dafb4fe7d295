using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>One attempt of a transaction. Its calls run in this process, on copies of the entities, and see each other's changes. They may be awaited together.</summary>
public sealed class EntityTransaction
{
    private readonly SortedDictionary<string, Copy> _copies = new(StringComparer.Ordinal);
    private readonly EntityClient _entities;
    private readonly Hold _hold;
    private readonly TimeLimit _deadline;
    private readonly CancellationToken _cancellation;
    private readonly TransactionHandlers _handlers;
    private bool _hasEnded;

    internal EntityTransaction(EntityClient entities, Hold hold, TimeLimit deadline, CancellationToken cancellation)
    {
        _entities = entities;
        _hold = hold;
        _deadline = deadline;
        _cancellation = cancellation;
        Body = new Flow(entities.Services.Flows, entity: null);
        Calls = new TransactionCalls(Body);
        Body.ContinuationRunner = Calls.RunContinuation;
        _handlers = new TransactionHandlers(entities, Body);
    }

    internal Flow Body { get; }

    internal TransactionCalls Calls { get; }

    /// <summary>In order. Read it after the attempt has ended.</summary>
    internal ByteString[] Keys => [.. _copies.Values.Select(copy => copy.Key)];

    /// <summary>Returns a handle whose calls are part of this transaction.</summary>
    public EntityRef Get<TEntity>(string id)
        where TEntity : Entity => new(_entities, _entities.Types.Require(typeof(TEntity)), id, this);

    internal async Task LoadAllAsync(ByteString[] keys)
    {
        foreach (ByteString key in keys)
        {
            await LoadAsync(_copies[key.ToStringUtf8()] = new Copy(key)).ConfigureAwait(false);
        }
    }

    internal async ValueTask<CallReply> CallAsync(EntityType type, ByteString key, Message message)
    {
        var done = new TaskCompletionSource();
        (Copy copy, Task earlier) = Enqueue(key, done.Task);
        try
        {
            bool waits = !earlier.IsCompleted || copy.Row is null;
            await earlier.ConfigureAwait(false);
            EntityRow row = copy.Row ?? await LoadAsync(copy).ConfigureAwait(false);
            if (waits)
            {
                await _entities.Services.Flows.SwitchThread();
            }

            copy.Commit ??= type.NewCommit(row.Version);
            Outcome outcome = await _handlers.RunAsync(type, key, row.State, message).ConfigureAwait(false);
            if (!row.HasScheduler)
            {
                outcome.DropSetTimes();
            }

            CallReply reply = outcome.Reply;
            (row.State, outcome.Reply) = (outcome.StateAfter(row.State), null);
            if (outcome.HasEffect())
            {
                copy.Add(outcome);
            }

            return reply;
        }
        finally
        {
            done.SetResult();
        }
    }

    /// <summary>Returns a commit for each entity that was changed, and a check for each that was only read.</summary>
    internal List<TransactionStep> End(bool keepsChanges)
    {
        lock (_copies)
        {
            _hasEnded = true;
            return keepsChanges && (Calls.HasOpenCalls || _copies.Values.Any(copy => !copy.LastCall.IsCompleted))
                ? throw new InvalidOperationException("The transaction's body has returned before one of its calls. Await every call.")
                : [.. _copies.Values.Where(copy => copy.Commit is not null).Select(copy => StepOf(copy.Key, copy.Commit!, keepsChanges))];
        }
    }

    internal void Release()
    {
        lock (_copies)
        {
            _hasEnded = true;
        }

        _handlers.AbandonAll();
        foreach (ByteString key in _hold.DurationMs > 0 ? Keys : [])
        {
            _ = TryReleaseAsync(key);
        }
    }

    private (Copy Copy, Task Earlier) Enqueue(ByteString key, Task call)
    {
        lock (_copies)
        {
            if (_hasEnded)
            {
                Body.Report(TransactionHandlers.Ended());
                throw TransactionHandlers.Ended();
            }

            string name = key.ToStringUtf8();
            Copy copy = _copies.GetValueOrDefault(name) ?? (_copies[name] = new Copy(key));
            (Task earlier, copy.LastCall) = (copy.LastCall, call);
            return (copy, earlier);
        }
    }

    private async Task<EntityRow> LoadAsync(Copy copy)
    {
        try
        {
            Reply<ReadOnlyMemory<byte>> loaded = await _entities.Caller.SendAsync(new EntityCall { Key = copy.Key, Load = _hold }, _deadline.Remaining, _cancellation).ConfigureAwait(false);
            return copy.Row = EntityRow.Parser.ParseFrom(loaded.Result.Span);
        }
        catch (OutcomeUnknownException)
        {
            _cancellation.ThrowIfCancellationRequested();
            throw new RequestTimedOutException($"The transaction could not read '{copy.Key.ToStringUtf8()}'.");
        }
    }

    private TransactionStep StepOf(ByteString key, Commit commit, bool keepsChanges)
    {
        if (!keepsChanges || commit.Outcomes.Count == 0)
        {
            var check = new EntityRequest { Key = key, Check = new Commit { ExpectedVersion = commit.ExpectedVersion } };
            return TransactionStep.Expect(EntityRequests.Name, key.Memory, EntityRequests.Encode(check), [(byte)Verdict.Done]);
        }

        commit.Version = _entities.Caller.Runtime.NextId() | 1;
        return TransactionStep.Do(EntityRequests.Name, key.Memory, EntityRequests.Encode(new EntityRequest { Key = key, Commit = commit }));
    }

    /// <summary>A hold that is not released ends by itself.</summary>
    private async Task<bool> TryReleaseAsync(ByteString key)
    {
        try
        {
            await _entities.Caller.SendAsync(new EntityCall { Key = key, Release = _hold }, TimeSpan.FromMilliseconds(_hold.DurationMs), CancellationToken.None).ConfigureAwait(false);
            return true;
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException)
        {
            return false;
        }
    }

    private sealed class Copy(ByteString key)
    {
        public ByteString Key => key;
        public Task LastCall { get; set; } = Task.CompletedTask;

        /// <summary>The version that was read, with the state as the transaction has changed it.</summary>
        public EntityRow? Row { get; set; }

        /// <summary>Null until a handler has seen the state.</summary>
        public Commit? Commit { get; set; }

        /// <summary>Only the last state is kept, so that no watcher sees the inside of a transaction.</summary>
        public void Add(Outcome outcome)
        {
            if (outcome.ChangeCase != Outcome.ChangeOneofCase.None)
            {
                Commit!.Outcomes.LastOrDefault(earlier => earlier.HasState)?.ClearState();
            }

            Commit!.Outcomes.Add(outcome);
        }
    }
}
