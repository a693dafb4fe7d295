using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>What a transaction, or a <see cref="TransactionRound"/>, has read of one entity and done to it.</summary>
internal sealed class EntityCopy(ByteString key)
{
    private static readonly TimeSpan ImportPollInterval = TimeSpan.FromMilliseconds(200);

    public const string HandlersMustRunOnNodes =
        "this cluster runs handlers only on its nodes (entities.handlers-on-nodes-only), so a transaction needs a "
        + "client of release 0.7.0 or later, or one without entity code";

    public ByteString Key => key;

    public Task LastCall { get; set; } = Task.CompletedTask;

    /// <summary>As it was read; null until then.</summary>
    public EntityRow? Row { get; private set; }

    /// <summary>Whether its last load has yielded.</summary>
    public bool HasYielded { get; private set; }

    /// <summary>The name of the last transaction to which a load has yielded; null if none has.</summary>
    public string? HeldBy { get; private set; }

    /// <summary>Whether a load, or the wait for a turn, has begun and has not succeeded.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>The state on which the first handler ran. In a round, earlier transactions may have changed it since it was read.</summary>
    public StoredState FirstState { get; private set; }

    public StoredState State { get; set; }

    /// <summary>Null until a handler has seen the state.</summary>
    public Commit? Commit { get; set; }

    /// <summary>The last transaction of the round in which the entity has recorded events, or 0.</summary>
    public ulong LastRecorder { get; set; }

    /// <summary>The last value that the entity has taken in each unique index, by the index's stored name. Null if it has taken none.</summary>
    public Dictionary<string, ByteString>? Claimed { get; set; }

    private bool IsChangedAndNotErased =>
        !EntityEnvelope.IsInternal(key.Span) && Commit!.Outcomes.Count > 0 && !Commit.Outcomes.Any(each => each.Erases);

    public async Task LoadAsync(
        EntityCaller caller, Hold hold, bool yields, TimeLimit limit, CancellationToken cancellation)
    {
        try
        {
            bool tellsMore = hold.DurationMs > 0 && caller.Shards.IsUpgraded(key);
            var wanted = new Hold(hold)
            {
                RunsOnNodes = true,
                Yields = yields,
                Name = tellsMore ? hold.Name : "",
                Insists = tellsMore && hold.Insists,
            };
            var load = new EntityCall { Key = key, Load = wanted };
            IsAwaited = true;
            Reply<ReadOnlyMemory<byte>> loaded = await SendAsync(caller, load, limit, cancellation).ConfigureAwait(false);
            EntityRow row = EntityRow.Parser.ParseFrom(loaded.Result.Span);
            IsAwaited = false;
            caller.Shards.OnLoaded(key, row);
            HasYielded = row.HasHeldBy;
            if (HasYielded)
            {
                HeldBy = row.HeldBy;
                return;
            }

            if (row.MachineVersion < EntityVersions.Release07 && EntityEnvelope.HasPartition(key))
            {
                throw new EntityException(
                    EntityFailure.IncompatibleState, "Partitions need release 0.7.0 on all nodes.");
            }

            Begin(caller, row);
        }
        catch (OutcomeUnknownException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new RequestTimedOutException($"The transaction could not read '{key.ToStringUtf8()}'.");
        }
    }

    public void Begin(EntityCaller caller, EntityRow row) =>
        Begin(row, new StoredState(row.State)
        {
            Items = row.Collections.Count == 0 ? null : EntityItems.Of(row, read => ReadItemsAsync(caller, key, read)),
        });

    public void Begin(EntityRow row, StoredState state)
    {
        FirstState = state;
        State = state;
        Row = row;
    }

    /// <summary>Begins with the present state of another copy.</summary>
    public void BeginFrom(EntityCopy shared)
    {
        Begin(shared.Row!, shared.State);
        LastRecorder = shared.LastRecorder;
        Claimed = shared.Claimed is null ? null : new(shared.Claimed, StringComparer.Ordinal);
        IsAwaited = false;
    }

    /// <summary>Takes over what a copy that began from this one has done.</summary>
    public void Continue(EntityCopy later, bool keepsEachState)
    {
        State = later.State;
        Claimed = later.Claimed;
        foreach (Outcome outcome in later.Commit!.Outcomes)
        {
            if (keepsEachState)
            {
                Commit!.Outcomes.Add(outcome);
            }
            else
            {
                Add(outcome);
            }
        }
    }

    public bool HasChangedSince(StoredState earlier) =>
        State.Bytes != earlier.Bytes || (State.Items is { HasEdits: true } edited && edited != earlier.Items);

    /// <summary>A hold that is not released ends by itself.</summary>
    public async Task<bool> TryReleaseAsync(EntityCaller caller, Hold hold)
    {
        try
        {
            var held = new Hold { Transaction = hold.Transaction, DurationMs = hold.DurationMs };
            var release = new EntityCall { Key = key, Release = held };
            await caller.SendAsync(release, TimeSpan.FromMilliseconds(hold.DurationMs), CancellationToken.None).ConfigureAwait(false);
            return true;
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Releases the hold, and forgets what was read under it.</summary>
    public Task GiveUpAsync(EntityCaller caller, Hold hold)
    {
        Row = null;
        return TryReleaseAsync(caller, hold);
    }

    /// <summary>Only the last state is kept, so that no watcher sees the inside of a transaction.</summary>
    public void Add(Outcome outcome)
    {
        if (outcome.ChangeCase != Outcome.ChangeOneofCase.None && Commit!.Outcomes.LastOrDefault(each => each.HasState) is { } earlier)
        {
            earlier.ClearState();
            if (earlier.Erases)
            {
                earlier.Deleted = true;
            }
        }

        Commit!.Outcomes.Add(outcome);
    }

    /// <summary>Tells each erasure of a transaction which entities change with it, so that a restore can name them.</summary>
    public static void LinkErasures(EntityCopy[] seen)
    {
        foreach (EntityCopy copy in seen)
        {
            foreach (Outcome erasure in copy.Commit!.Outcomes.Where(static each => each.Erases))
            {
                // A restore repeats the other erasures by itself. One key too many tells the shard that the list is cut.
                IEnumerable<EntityCopy> others = seen.Where(static each => each.IsChangedAndNotErased).Take(ReceiptRules.MaxChangedTogether + 1);
                erasure.ChangedTogether.Add(others.Append(copy).Select(static each => each.Key));
            }
        }
    }

    /// <summary>
    /// Gives each entity a link to the transaction's result. It comes first, so that an erasure in this very
    /// transaction finds it.
    /// </summary>
    public static void LinkTo(EntityCopy[] seen, ResultLink link, ClientRuntime runtime)
    {
        foreach (EntityCopy copy in seen)
        {
            if (!EntityEnvelope.IsInternal(copy.Key.Span))
            {
                copy.Commit!.Outcomes.Insert(0, ReceiptRules.OutcomeOf(link, runtime.NextId()));
            }
        }
    }

    public Commit CommitWithoutOutcomes() =>
        new() { ExpectedVersion = Commit!.ExpectedVersion, Indexes = { Commit.Indexes }, OrderedIndexes = { Commit.OrderedIndexes } };

    /// <summary>Only what was read. A handler that the body has left running may still change this copy.</summary>
    public EntityCopy WithoutChanges()
    {
        var read = new EntityCopy(key) { Commit = CommitWithoutOutcomes() };
        read.Begin(Row!, FirstState);
        return read;
    }

    /// <summary>A commit if the entity was changed, and a check if it was only read. Call it once.</summary>
    public TransactionStep ToStep(ClientRuntime runtime)
    {
        if (Commit!.Outcomes.Count == 0)
        {
            return EntitySteps.Expect(EntitySteps.CheckOf(key, Commit.ExpectedVersion));
        }

        ByteString state = Row!.State;
        foreach (Outcome outcome in Commit.Outcomes)
        {
            (ByteString before, state) = (state, outcome.StateAfter(state));
            outcome.FitTo(Row.MachineVersion, before);
        }

        Commit.Version = runtime.NextId() | 1;
        return EntitySteps.Commit(key, Commit);
    }

    /// <summary>Makes the check of an entity that was only read by a linearizable read, without the log.</summary>
    public async Task<bool> IsCurrentAsync(EntityCaller caller, TimeLimit limit, CancellationToken cancellation)
    {
        Reply<ReadOnlyMemory<byte>> verdict = await caller
            .AskShardAsync(EntitySteps.CheckOf(key, Commit!.ExpectedVersion), limit.Remaining, cancellation)
            .ConfigureAwait(false);
        return verdict.Result.Span is [(byte)Verdict.Done];
    }

    /// <summary>The transaction's own time limit ends its body, and so this wait.</summary>
    public static async Task<ItemPage> ReadItemsAsync(EntityCaller caller, ByteString key, ReadItems read)
    {
        var query = new EntityRequest { Key = key, Items = read };
        try
        {
            TimeSpan limit = caller.AllowBreakpoints(HandlerRun.Limit);
            Reply<ReadOnlyMemory<byte>> page = await caller.AskShardAsync(query, limit, CancellationToken.None).ConfigureAwait(false);
            return ItemPage.Parser.ParseFrom(page.Result.Span);
        }
        catch (OutcomeUnknownException)
        {
            throw new RequestTimedOutException($"The transaction could not read the items of '{key.ToStringUtf8()}'.");
        }
    }

    /// <summary>It gives up ahead of the transaction's own time limit, whose message would not name the import.</summary>
    private static async ValueTask<Reply<ReadOnlyMemory<byte>>> SendAsync(
        EntityCaller caller, EntityCall load, TimeLimit limit, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await caller.SendAsync(load, limit.Remaining, cancellation).ConfigureAwait(false);
            }
            catch (RequestRefusedException refusal) when (refusal.Code == RefusalCode.AwaitsImport)
            {
                if (limit.Remaining < 2 * ImportPollInterval)
                {
                    throw new RequestTimedOutException($"The transaction could not read '{load.Key.ToStringUtf8()}'. {Names.AwaitsImport}");
                }

                await Task.Delay(ImportPollInterval, caller.Clock, cancellation).ConfigureAwait(false);
            }
        }
    }
}
