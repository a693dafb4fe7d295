using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Escrow;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Escrow;

public enum SpendOutcome
{
    /// <summary>Nothing was spent: the holder and the ledger have too few rights. Other holders may still have some.</summary>
    Exhausted,

    /// <summary>Nothing was spent: the holder has too few rights and could not get more in time.</summary>
    LedgerUnreachable,

    /// <summary>The spend is on the holder's disk. That is also the outcome of repeating it.</summary>
    Spent,
}

/// <summary>
/// Spends the units of a pool that must never go below zero, at one holder and without a quorum (docs/engine/escrow.md).
/// The holder's node keeps all state, so any number of clients may share it. Thread-safe.
/// </summary>
public sealed class EscrowClient
{
    private static readonly TimeSpan TopUpPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly ActorPhysicsClient _client;
    private readonly GroupId _ledger;
    private readonly CausalSpaceClient _holder;
    private readonly string _pool;
    private Task<TopUp>? _topUp;
    private long _topUpStarted;
    private volatile bool _poolExists;

    /// <param name="ledger">A group of the machine <c>escrow</c>.</param>
    /// <param name="space">The causal space that records the spends.</param>
    /// <param name="pool">The pool's name in the ledger, and its key in the space.</param>
    /// <param name="holder">A member of the space.</param>
    public EscrowClient(ActorPhysicsClient client, GroupId ledger, string space, string pool, NodeId holder)
    {
        ArgumentException.ThrowIfNullOrEmpty(pool);
        ArgumentOutOfRangeException.ThrowIfZero(ledger.Value, nameof(ledger));
        ArgumentOutOfRangeException.ThrowIfZero(holder.Value, nameof(holder));
        (_client, _ledger, _holder, _pool) = (client, ledger, new CausalSpaceClient(client, space) { Node = holder }, pool);
    }

    /// <summary>How many rights a top-up leaves the holder with. One starts in the background when half are spent.</summary>
    public long Reserve { get; init => field = value > 0 ? value : throw new ArgumentOutOfRangeException(nameof(Reserve), value, "It must be positive."); } = 100;

    /// <summary>How long to wait for the ledger; null for the client's request timeout.</summary>
    public TimeSpan? LedgerTimeout { get; init; }

    /// <summary>Creates the pool, or raises the number of units that it has ever had. Repeating it, or naming a lower total, changes nothing.</summary>
    public Task<EscrowPool> SupplyAsync(long total, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(total);
        return TellLedgerAsync(LedgerOperation.Supply, total, [], cancellation);
    }

    /// <summary>Reads the ledger linearizably.</summary>
    public async Task<EscrowPool> ReadLedgerAsync(CancellationToken cancellation = default) => EscrowPool.Decode(
        (await _client.ReadAsync(_ledger, new LedgerRequest(LedgerOperation.Read, _pool, 0).Encode(), default, LedgerTimeout, cancellation).ConfigureAwait(false)).Result.Span);

    /// <summary>Spends all of the units or none. It waits for the ledger only if the holder has too few rights.</summary>
    /// <param name="id">Unique to this spend, such as an order number.</param>
    /// <exception cref="OutcomeUnknownException">Repeat the call with the same id at the same holder.</exception>
    public async Task<SpendOutcome> SpendAsync(string id, long units = 1, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(units);
        for (SpendOutcome? failed = null; ;)
        {
            CrdtUpdate spend = EscrowState.Spend(_pool, _ledger, id, units);
            if (await TryTellHolderAsync(spend, RefusalCode.TooFewRights, cancellation).ConfigureAwait(false)
                is { } reply)
            {
                if (reply.Account.Held <= Reserve / 2)
                {
                    _ = ShareTopUpAsync(Reserve, isUrgent: false);
                }

                return SpendOutcome.Spent;
            }

            // The holder has the last word, because an earlier attempt with this id may have arrived during the top-up.
            if (failed is { } outcome)
            {
                return outcome;
            }

            failed = await ShareTopUpAsync(Math.Max(Reserve, units), isUrgent: true).WaitAsync(cancellation).ConfigureAwait(false) switch
            {
                { Failure: RequestRefusedException { Outcome: not ResponseOutcome.Unavailable } or ObjectDisposedException } refused => throw refused.Failure,
                { Failure: not null } => SpendOutcome.LedgerUnreachable,
                var topUp when topUp.Obtainable < units => SpendOutcome.Exhausted,
                _ => null,
            };
        }
    }

    /// <summary>Fills the holder's reserve and reports its spends to the ledger. Call it at start-up, so that the holder has rights before it is cut off.</summary>
    /// <returns>The holder's account.</returns>
    public async Task<EscrowAccount> TopUpAsync(CancellationToken cancellation = default) => (await RequestRightsAsync(Reserve, cancellation).ConfigureAwait(false)).Account;

    /// <summary>Returns the holder's rights to the ledger. Call it before a planned stop, or when other holders have run out. If it fails, repeat it.</summary>
    /// <param name="keep">How many rights stay with the holder.</param>
    public async Task ReleaseAsync(long keep = 0, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(keep);
        await (Volatile.Read(ref _topUp) ?? Task.CompletedTask).WaitAsync(cancellation).ConfigureAwait(false);

        // This collects a lost grant, so that it is returned too.
        await RequestRightsAsync(wanted: 0, cancellation).ConfigureAwait(false);
        HolderReply reply = await TellHolderAsync(EscrowState.Release(_pool, _ledger, keep), cancellation).ConfigureAwait(false);
        await TellLedgerAsync(LedgerOperation.TopUp, 0, [reply.Account], cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the frozen rights of the holder's earlier runs to the ledger. You vouch that its log is complete: the disk was not restored from a copy, and no
    /// copy of it is running. Otherwise the sales that it has forgotten are made again.
    /// </summary>
    /// <param name="isComplete">Selects the accounts that you vouch for; null for all. A restored disk is complete for the runs that began after the restore.</param>
    /// <exception cref="RequestRefusedException">The ledger can tell that the log is an old copy. Nothing was returned.</exception>
    public async Task RecoverAsync(Predicate<EscrowAccount>? isComplete = null, CancellationToken cancellation = default)
    {
        HolderReply reply = await OpenAsync(cancellation).ConfigureAwait(false);
        await TellLedgerAsync(LedgerOperation.Close, 0, isComplete is null ? reply.Earlier : Array.FindAll(reply.Earlier, isComplete), cancellation).ConfigureAwait(false);
    }

    /// <summary>Runs one top-up at a time. After one that failed or emptied the ledger, background top-ups pause.</summary>
    private Task<TopUp> ShareTopUpAsync(long wanted, bool isUrgent)
    {
        lock (_gate)
        {
            TimeProvider clock = _client.Options.Clock;
            if (_topUp is null || (_topUp.IsCompleted && (isUrgent || WasFull(_topUp) || clock.GetElapsedTime(_topUpStarted) >= TopUpPause)))
            {
                (_topUp, _topUpStarted) = (Task.Run(AttemptAsync, CancellationToken.None), clock.GetTimestamp());
            }

            return _topUp;
        }

        bool WasFull(Task<TopUp> ended) => ended is { IsCompletedSuccessfully: true, Result.Obtainable: var obtainable } && obtainable >= Reserve;

        async Task<TopUp> AttemptAsync()
        {
            try
            {
                return await RequestRightsAsync(wanted, CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is RequestException or ObjectDisposedException)
            {
                return new TopUp(default, Obtainable: 0, failure);
            }
        }
    }

    private async Task<TopUp> RequestRightsAsync(long wanted, CancellationToken cancellation)
    {
        while (true)
        {
            HolderReply before = await OpenAsync(cancellation).ConfigureAwait(false);
            LedgerOperation operation = wanted > Reserve ? LedgerOperation.TopUpFully : LedgerOperation.TopUp;
            EscrowPool pool = await TellLedgerAsync(operation, wanted, [before.Account], cancellation).ConfigureAwait(false);
            EscrowAccount grant = pool.Accounts[0];
            HolderReply? after = grant.Granted == before.Account.Granted
                ? before
                : await TryTellHolderAsync(
                    EscrowState.Credit(_pool, grant), RefusalCode.GrantOfEarlierRun, cancellation).ConfigureAwait(false);
            if (after is not null)
            {
                return new TopUp(after.Account, grant.Held + Math.Max(0, pool.Available), Failure: null);
            }
        }
    }

    private async Task<HolderReply> OpenAsync(CancellationToken cancellation)
    {
        // An account is permanent, so a wrong pool or ledger must fail before one is opened.
        if (!_poolExists)
        {
            await ReadLedgerAsync(cancellation).ConfigureAwait(false);
            _poolExists = true;
        }

        return await TellHolderAsync(EscrowState.Open(_pool, _ledger), cancellation).ConfigureAwait(false);
    }

    private async Task<EscrowPool> TellLedgerAsync(LedgerOperation operation, long units, EscrowAccount[] reports, CancellationToken cancellation) => EscrowPool.Decode(
        (await _client.WriteAsync(_ledger, new LedgerRequest(operation, _pool, units, reports).Encode(), LedgerTimeout, cancellation).ConfigureAwait(false)).Result.Span);

    private async Task<HolderReply> TellHolderAsync(CrdtUpdate update, CancellationToken cancellation) =>
        HolderReply.Decode((await _holder.UpdateAsync(update, cancellation: cancellation).ConfigureAwait(false)).Result.Span);

    private async Task<HolderReply?> TryTellHolderAsync(
        CrdtUpdate update, RefusalCode expected, CancellationToken cancellation)
    {
        try
        {
            return await TellHolderAsync(update, cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException refused) when (refused.Code == expected)
        {
            return null;
        }
    }

    /// <param name="Obtainable">The rights of the holder and of the ledger together.</param>
    private sealed record TopUp(EscrowAccount Account, long Obtainable, Exception? Failure);
}
