using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// An optimistic transaction. Reads take no locks, and commands are buffered until the commit. <see cref="TransactionIsolation"/> says when the commit aborts with
/// a conflict. The reads of a serializable transaction are consistent with each other only if it commits. Not thread-safe.
/// </summary>
public sealed class Transaction
{
    private readonly ITransactionCarrier _carrier;
    private readonly TransactionClient _transactions;
    private readonly LogTime _start;
    private readonly List<TransactionStep> _steps = [];
    private readonly TransactionSnapshot? _snapshot;

    internal Transaction(ITransactionCarrier carrier, TransactionClient transactions, LogTime start, TransactionSnapshot? snapshot) =>
        (_carrier, _transactions, _start, _snapshot) = (carrier, transactions, start, snapshot);

    /// <summary>Runs a query on one key. It does not see this transaction's commands.</summary>
    public Task<ReadOnlyMemory<byte>> ReadAsync(SpaceClient space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> query, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(space);
        return ReadAsync(space.Space, key, query, cancellation);
    }

    /// <summary>Runs a query on a key of the named space.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(string space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> query, CancellationToken cancellation = default)
    {
        var anchor = new PartAnchor(space, default, new SpaceKey([.. key.Span]));
        if (_snapshot is not null)
        {
            return await _snapshot.ReadAsync(anchor, query, cancellation).ConfigureAwait(false);
        }

        Reply<ReadOnlyMemory<byte>> reply = await _carrier.ReadAsync(anchor, query, cancellation).ConfigureAwait(false);
        _steps.Add(TransactionStep.Expect(space, key, query, reply.Result.Span));
        return reply.Result;
    }

    /// <summary>Runs a query on a group outside any space.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(GroupId group, ReadOnlyMemory<byte> query, CancellationToken cancellation = default)
    {
        var anchor = new PartAnchor("", group, default);
        if (_snapshot is not null)
        {
            return await _snapshot.ReadAsync(anchor, query, cancellation).ConfigureAwait(false);
        }

        Reply<ReadOnlyMemory<byte>> reply = await _carrier.ReadAsync(anchor, query, cancellation).ConfigureAwait(false);
        _steps.Add(TransactionStep.Expect(group, query, reply.Result.Span));
        return reply.Result;
    }

    /// <summary>Adds a command, which takes effect with all others when the transaction commits.</summary>
    public void Add(TransactionStep step) => _steps.Add(step);

    /// <summary>Commits the transaction, which must not be used afterwards. An abandoned transaction has no effect.</summary>
    /// <inheritdoc cref="TransactionClient.ExecuteAsync(IReadOnlyList{TransactionStep}, TimeSpan?, CancellationToken)"/>
    public Task<TransactionOutcome> CommitAsync(TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _snapshot is null || _snapshot.Moment == default
            ? _transactions.ExecuteAsync(_steps, _start, snapshot: default, timeout, cancellation)
            : CommitAtAsync(_snapshot, new TimeLimit(_carrier.Clock, timeout ?? _carrier.RequestTimeout), cancellation);

    private async Task<TransactionOutcome> CommitAtAsync(TransactionSnapshot snapshot, TimeLimit deadline, CancellationToken cancellation)
    {
        var unsent = new TransactionHandle(new TransactionId(_start, 1), []);
        if (_steps.Count == 0)
        {
            return new TransactionOutcome(TransactionFate.Committed, unsent) { Time = snapshot.Moment };
        }

        try
        {
            await snapshot.PrepareWritesAsync(_steps, deadline, cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or RequestException and not RequestRefusedException)
        {
            AbortReason reason = failure is SnapshotLostException ? AbortReason.Conflict : AbortReason.TimedOut;
            return new TransactionOutcome(TransactionFate.Aborted, unsent) { Reason = reason, Detail = failure.Message };
        }

        return await _transactions.ExecuteAsync(_steps, _start, snapshot.Moment, deadline.Remaining, cancellation).ConfigureAwait(false);
    }
}
