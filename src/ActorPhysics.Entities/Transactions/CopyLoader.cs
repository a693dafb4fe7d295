using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Loads the entities of one attempt, under its holds or from its round, and lets them go at its end. Thread-safe. See
/// docs/design/entity-transactions.md.
/// </summary>
/// <param name="deadline">Returns the limit for a load that begins now.</param>
internal sealed class CopyLoader(
    EntityCaller caller, Hold hold, Func<TimeLimit> deadline, CancellationToken cancellation)
{
    private const int MaxLoadsAtOnce = 256;

    // The latest loads, oldest first.
    private readonly Queue<Task> _loads = [];

    /// <summary>Whether it waits in the client's lane when it reaches a hot entity.</summary>
    public bool MayJoinLane { get; set; }

    /// <summary>The keys of the attempt before, if it waits in the lane.</summary>
    public ByteString[] EarlierKeys { get; init; } = [];

    /// <summary>
    /// Whether it loads for an activation's handlers. Those must not wait for other activations, which may be waiting
    /// for them.
    /// </summary>
    public bool PassesQueues { get; init; }

    /// <summary>Whether it has read past another's hold, or past its round, and so must not commit.</summary>
    public bool HasYielded { get; private set; }

    /// <summary>
    /// The confirmed read of the idempotency key's stored reply. No handler runs until it has found none.
    /// </summary>
    public Task<CallReply?> FirstReply { get; set; } = Task.FromResult<CallReply?>(null);

    /// <summary>Null unless it has joined the lane. Read it after the attempt has ended.</summary>
    public Seat? Seat { get; private set; }

    public TimeLimit Deadline => deadline();

    public CancellationToken GetCancellation() => cancellation;

    /// <param name="copies">In the order of their keys.</param>
    public Task HoldAllAsync(EntityCopy[] copies, TimeLimit limit) => Holds.TakeAsync(
        caller, hold, copies, (copy, yields) => copy.LoadAsync(caller, hold, yields, limit, cancellation));

    public async Task RequireUnusedKeyAsync()
    {
        if (await FirstReply.ConfigureAwait(false) is not null)
        {
            throw new OperationCanceledException("The transaction is a repeat, and its caller gets the first result.");
        }
    }

    /// <summary>A wide attempt takes turns, so that it floods no node, and stops once it is too wide.</summary>
    public async Task LoadAsync(EntityType type, EntityCopy copy, TransactionCopies copies)
    {
        var done = new TaskCompletionSource();
        Task earlier;
        lock (_loads)
        {
            earlier = _loads.Count == MaxLoadsAtOnce ? _loads.Dequeue() : Task.CompletedTask;
            _loads.Enqueue(done.Task);
        }

        try
        {
            await earlier.ConfigureAwait(false);
            copies.RequireNarrow();
            await LoadNowAsync(type, copy, copies).ConfigureAwait(false);
        }
        finally
        {
            done.SetResult();
        }
    }

    /// <summary>A query would miss what the earlier transactions of a round have changed.</summary>
    public void LeaveLane(TransactionCopies copies)
    {
        lock (copies.Gate)
        {
            MayJoinLane = false;
            HasYielded |= Seat is not null;
        }
    }

    /// <summary>
    /// Whether a confirmed read finds another version of an entity that was loaded without confirmation.
    /// </summary>
    public async Task<bool> HasStaleReadsAsync(EntityCopy[] copies)
    {
        EntityCopy[] loaded = UnconfirmedLoads.AreAllowedBy(hold) ? Array.FindAll(copies, copy => copy.Row is not null)
            : [];
        IEnumerable<Task<EntityRow>> reads =
            loaded.Select(copy => caller.LoadAsync(copy.Key, Deadline.Remaining, cancellation));
        EntityRow[] rows = await Task.WhenAll(reads).ConfigureAwait(false);
        return loaded.Zip(rows).Any(each => each.First.Row!.Version != each.Second.Version);
    }

    public void Release(TransactionCopies copies)
    {
        Seat?.Offer.TrySetResult(null);
        foreach (EntityCopy copy in hold.DurationMs > 0 ? copies.All : [])
        {
            _ = copy.TryReleaseAsync(caller, hold);
        }
    }

    private async Task LoadNowAsync(EntityType type, EntityCopy copy, TransactionCopies copies)
    {
        // The others in a round must not wait for this transaction's key.
        if (!FirstReply.IsCompleted && caller.Lane.HotKeys.Contains(copy.Key))
        {
            await RequireUnusedKeyAsync().ConfigureAwait(false);
        }

        TransactionRound? round = null;
        if (SeatFor(copy.Key, copies) is { Turn.Task: var turn })
        {
            copy.IsAwaited = true;
            Task waited = turn.WaitAsync(Deadline.Remaining, caller.Clock, cancellation);
            await TransactionLane.WaitAsync(waited).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            if (!turn.IsCompleted)
            {
                throw new RequestTimedOutException(
                    $"The transaction did not get its turn at '{copy.Key.ToStringUtf8()}'.");
            }

            round = await turn.ConfigureAwait(false);
            if (round?.TryShare(copy) == true)
            {
                return;
            }
        }

        // Only its activation knows what has ended the waits of a process.
        if (Seat is null && !type.IsProcess
            && (PassesQueues ? hold.DurationMs == 0 : UnconfirmedLoads.AreAllowedBy(hold))
            && await caller.Shards.TryPeekAsync(copy.Key, Deadline.Remaining, cancellation)
            .ConfigureAwait(false) is { } near)
        {
            copy.Begin(caller, near);
            return;
        }

        // The entity's holder may be waiting for what this attempt, or its round, holds.
        bool yields = PassesQueues
            || ((hold.DurationMs > 0 || round is not null) && caller.Shards.IsUpgraded(copy.Key));
        Hold wanted = PassesQueues ? new Hold { Transaction = hold.Transaction, PassesQueue = true } : hold;
        await copy.LoadAsync(caller, wanted, yields, Deadline, cancellation).ConfigureAwait(false);
        if (copy.HasYielded)
        {
            // The body goes on, so that the next attempt knows all its entities.
            HasYielded = true;
            Seat?.Offer.TrySetResult(null);
            EntityRow row = await caller.LoadAsync(copy.Key, Deadline.Remaining, cancellation).ConfigureAwait(false);
            copy.Begin(caller, row);
        }
    }

    /// <summary>
    /// Joins the lane at the first hot entity. From then on every entity waits for the turn, since the round may have
    /// changed it.
    /// </summary>
    private Seat? SeatFor(ByteString key, TransactionCopies copies)
    {
        lock (copies.Gate)
        {
            if (Seat is null && MayJoinLane && !copies.HasEnded
                && EarlierKeys.Prepend(key).FirstOrDefault(caller.Lane.HotKeys.Contains) is { } hot)
            {
                Seat = new Seat(hot, [.. copies.All.Select(static copy => copy.Key), .. EarlierKeys], Deadline)
                {
                    Insists = hold.Insists,
                };
                caller.Lane.Join(Seat);
            }

            return Seat;
        }
    }
}
