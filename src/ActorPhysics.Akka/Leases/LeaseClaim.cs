using ActorPhysics.Core.Time;

namespace ActorPhysics.Akka.Leases;

/// <summary>
/// One contender's side of the lease protocol. It has no timers, and its calls must not overlap.
/// </summary>
/// <remarks>
/// The holder counts from before it sent a record, and a rival from after it first read that record, each on its own monotonic clock. The rival waits
/// for the record's timeout and the holder for less, by the drift bound, so the holder's time is up first. See docs/hosts/akka-lease.md.
/// </remarks>
/// <param name="grace">The holder gives up this much earlier still, so that its actors have time to stop.</param>
internal sealed class LeaseClaim(ILeaseStore store, Func<MonotonicTime> clock, string owner, TimeSpan timeout, ClockDriftBound drift, TimeSpan grace)
{
    private readonly Guid _id = Guid.NewGuid();
    private volatile LeaseTerm? _term;
    private LeaseRecord? _seen;
    private MonotonicTime _seenSince;

    /// <summary>How long after it was sent a write makes the lease safe to use.</summary>
    public TimeSpan Validity => drift.Shorten(timeout) - grace;

    /// <summary>Null unless the lease is held now. May be read at any time, on any thread.</summary>
    public LeaseTerm? Held => _term is { } term && term.Remaining > TimeSpan.Zero ? term : null;

    /// <summary>The record that the last call saw.</summary>
    public LeaseRecord? Seen => _seen;

    /// <returns>Null if another may hold the lease.</returns>
    public async Task<LeaseTerm?> AcquireAsync(CancellationToken cancellation)
    {
        if (Held is { } held)
        {
            return held;
        }

        Observe(await store.ReadAsync(cancellation).ConfigureAwait(false));
        while (_seen?.Holder is null || _seen.Holder == _id || clock().Since(_seenSince) > _seen.Timeout)
        {
            if (await WriteAsync(_id, checked((_seen?.Token ?? 0) + 1), cancellation).ConfigureAwait(false) is { } until && clock() < until)
            {
                return _term = new LeaseTerm(_seen!.Token, until, clock);
            }
        }

        return null;
    }

    public async Task RenewAsync(CancellationToken cancellation)
    {
        // A write fails also because an earlier one of ours has taken effect unseen.
        while (Held is { } term)
        {
            if (_seen?.Holder != _id || _seen.Token != term.Token)
            {
                term.End();
            }
            else if (await WriteAsync(_id, term.Token, cancellation).ConfigureAwait(false) is { } until)
            {
                term.Extend(until);
                return;
            }
        }
    }

    /// <returns>False if the record names another holder.</returns>
    public async Task<bool> ReleaseAsync(CancellationToken cancellation)
    {
        _term?.End();
        if (_seen?.Holder != _id)
        {
            Observe(await store.ReadAsync(cancellation).ConfigureAwait(false));
        }

        while (_seen?.Holder == _id)
        {
            await WriteAsync(holder: null, _seen.Token, cancellation).ConfigureAwait(false);
        }

        return _seen?.Holder is null;
    }

    /// <returns>Until when the write may be relied on; null if the record had changed.</returns>
    private async Task<MonotonicTime?> WriteAsync(Guid? holder, long token, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var next = new LeaseRecord(owner, holder, token, timeout, Guid.NewGuid());
        MonotonicTime sent = clock();
        Observe(await store.CompareAndSetAsync(_seen, next, cancellation).ConfigureAwait(false));
        return _seen == next ? sent + Validity : null;
    }

    private void Observe(LeaseRecord? record)
    {
        if (record != _seen)
        {
            (_seen, _seenSince) = (record, clock());
        }
    }
}

/// <summary>One unbroken holding of a lease. Once over it stays over. Thread-safe.</summary>
internal sealed class LeaseTerm(long token, MonotonicTime until, Func<MonotonicTime> clock)
{
    private readonly Lock _gate = new();
    private MonotonicTime _until = until;

    public long Token => token;

    public TimeSpan Remaining
    {
        get
        {
            lock (_gate)
            {
                return _until.Since(clock());
            }
        }
    }

    public void Extend(MonotonicTime later) => MoveEnd(later);

    public void End() => MoveEnd(clock());

    private void MoveEnd(MonotonicTime end)
    {
        lock (_gate)
        {
            _until = clock() < _until ? end : _until;
        }
    }
}
