using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Creates entities from a stream of states, in transactions that each keep to one shard, and so are one log entry.
/// A shard's batches go in order, so the first of two states with one id counts.
/// </summary>
internal sealed class BulkCreation(
    EntityClient entities, EntityType type, IProgress<CreateProgress>? progress, CancellationToken cancellation)
{
    // With one state of the largest size on top, a part still fits the smallest default of limits.max-command-bytes.
    private const int FullBytes = 192 * 1024;
    private const int BytesBesideState = 64;
    private const int MaxTries = 3;

    private readonly OrderedDictionary<GroupId, Line> _lines = [];
    private readonly Lock _gate = new();
    private CreateProgress _done = new(0, 0);

    // Batches that take unique values would collide at their locks, so they are small and go in one line.
    private bool IsUnique { get; } = Array.Exists(type.OrderedIndexes, static index => index.IsUnique);

    private int FullStates => IsUnique ? 64 : 500;

    private EntityCaller Caller => entities.Caller;

    public async Task<CreateProgress> RunAsync(IAsyncEnumerable<(string Id, object State)> states)
    {
        RepeatableCode.RequireOutside();
        if (!entities.HasNodeCode || type.IsProcess)
        {
            throw new InvalidOperationException(type.IsProcess
                ? $"'{type.Name}' is a process, which begins by a call."
                : "Create entities on a node. A front end's classes may differ from those that the nodes store.");
        }

        await WaitForClusterAsync().ConfigureAwait(false);
        try
        {
            await foreach ((string id, object state) in states.WithCancellation(cancellation).ConfigureAwait(false))
            {
                await AddAsync(id, state).ConfigureAwait(false);
            }

            foreach (Line line in _lines.Values)
            {
                await SendAsync(line).ConfigureAwait(false);
            }

            await Task.WhenAll(_lines.Values.Select(static line => line.Sent)).ConfigureAwait(false);
            return _done;
        }
        finally
        {
            await Task.WhenAll(_lines.Values.Select(static line => line.Sent))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>An import often begins with its node, whose failure would keep the others from founding.</summary>
    private async Task WaitForClusterAsync()
    {
        while (true)
        {
            try
            {
                await entities.RequireKnownAsync(type, cancellation).ConfigureAwait(false);
                await Caller.MapAsync(entities.Timeout, cancellation).ConfigureAwait(false);
                return;
            }
            catch (RequestTimedOutException)
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }
    }

    private async ValueTask AddAsync(string id, object state)
    {
        ByteString key = type.KeyOf(id);
        if (!type.Rules.IsSharedByTenants && Caller.Tenants.TenantIn(RequestValues.All) is not null)
        {
            Caller.Tenants.RequireOwn(type.Name, id, RequestValues.All);
        }

        StoredState stored = new WorkingState(type, id, new StoredState(ByteString.Empty))
            .Save(state, evenIfUnchanged: true)!.Value;
        GroupId shard = IsUnique ? default : Caller.FindGroup(key).GetValueOrDefault();
        _lines.TryAdd(shard, new Line());
        Line line = _lines[shard];
        line.States.Add((key, stored.Bytes));
        line.Bytes += key.Length + stored.Bytes.Length + BytesBesideState;
        if (line.States.Count == FullStates || line.Bytes >= FullBytes)
        {
            await SendAsync(line).ConfigureAwait(false);
        }
    }

    private async Task SendAsync(Line line)
    {
        await line.Sent.ConfigureAwait(false);
        if (line.States.Count > 0)
        {
            line.Sent = StoreAsync([.. line.States]);
            line.States.Clear();
            line.Bytes = 0;
        }
    }

    private async Task StoreAsync((ByteString Key, ByteString State)[] batch)
    {
        ByteString[] sent = [];
        HashSet<ByteString> perhapsCreated = [];
        for (int tries = 1; ; tries++)
        {
            try
            {
                await new TransactionRunner<ByteString[]>(entities, AttemptAsync, null, cancellation).RunAsync()
                    .ConfigureAwait(false);
                int created = perhapsCreated.Union(sent).Count();
                lock (_gate)
                {
                    _done = new(_done.Created + created, _done.Skipped + batch.Length - created);
                    progress?.Report(_done);
                }

                return;
            }
            catch (RequestException fault) when (fault is RequestTimedOutException or OutcomeUnknownException
                && tries < MaxTries && !cancellation.IsCancellationRequested)
            {
                // The next try leaves out what this one has stored.
                perhapsCreated.UnionWith(sent);
            }
        }

        async Task<ByteString[]> AttemptAsync(EntityTransaction transaction) =>
            sent = await CreateAsync(transaction, batch).ConfigureAwait(false);
    }

    private async Task<ByteString[]> CreateAsync(
        EntityTransaction transaction, (ByteString Key, ByteString State)[] batch)
    {
        transaction.Name = "$create";
        List<EntityRow> taken = await ManyStates.ReadRowsAsync(
            new EntityScan(Caller, entities.Timeout),
            new Scan { Prefix = type.Prefix, ListsOwners = true },
            [.. batch.Select(static each => each.Key).Distinct()],
            cancellation).ConfigureAwait(false);
        (ByteString Key, ByteString State)[] missing =
            [.. batch.ExceptBy(taken.Select(static row => row.Key), static each => each.Key)];
        UniqueClaim[][] claims = await Task.WhenAll(missing.Select(each => UniqueValues.ClaimAsync(
            Caller, type, each.Key, UniqueValues.GainedBy(type, ByteString.Empty, each.State), entities.Timeout)))
            .ConfigureAwait(false);
        foreach (((ByteString key, ByteString state), UniqueClaim[] values) in missing.Zip(claims))
        {
            Create(transaction.Copies, key, new HandlerResult(new Outcome { State = state }, new(state), values));
        }

        return Array.ConvertAll(missing, static each => each.Key);
    }

    private void Create(TransactionCopies copies, ByteString key, HandlerResult created)
    {
        EntityCopy copy = copies.Open(key);
        copy.Begin(new EntityRow { MachineVersion = EntityVersions.Release07 }, new StoredState(ByteString.Empty));
        copy.Commit = type.NewCommit(expectedVersion: 0);
        copy.Commit.ExpectedErasure = 0;
        try
        {
            _ = copies.TryConclude(copy, copy.State, created, inner: null);
            copy.Add(created.Outcome);
        }
        catch (RefusedException taken)
        {
            throw new RefusedException($"'{key.ToStringUtf8()}': {taken.Message}") { Kind = taken.Kind };
        }
    }

    /// <summary>The batch that is being filled for one shard, and the one before it.</summary>
    private sealed class Line
    {
        public List<(ByteString Key, ByteString State)> States { get; } = [];

        public int Bytes { get; set; }

        public Task Sent { get; set; } = Task.CompletedTask;
    }
}
