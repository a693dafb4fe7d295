using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// An optimistic transaction. Reads are linearizable and take no locks, and commands are buffered until the commit. The commit aborts with a conflict
/// if an answer has changed. The reads are consistent with each other only if it commits. Not thread-safe.
/// </summary>
public sealed class Transaction
{
    private readonly ITransactionCarrier _carrier;
    private readonly TransactionClient _transactions;
    private readonly LogTime _start;
    private readonly List<TransactionStep> _steps = [];

    internal Transaction(ITransactionCarrier carrier, TransactionClient transactions, LogTime start) => (_carrier, _transactions, _start) = (carrier, transactions, start);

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
        Reply<ReadOnlyMemory<byte>> reply = await _carrier.ReadAsync(anchor, query, cancellation).ConfigureAwait(false);
        _steps.Add(TransactionStep.Expect(space, key, query, reply.Result.Span));
        return reply.Result;
    }

    /// <summary>Runs a query on a group outside any space.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(GroupId group, ReadOnlyMemory<byte> query, CancellationToken cancellation = default)
    {
        Reply<ReadOnlyMemory<byte>> reply = await _carrier.ReadAsync(new PartAnchor("", group, default), query, cancellation).ConfigureAwait(false);
        _steps.Add(TransactionStep.Expect(group, query, reply.Result.Span));
        return reply.Result;
    }

    /// <summary>Adds a command, which takes effect with all others when the transaction commits.</summary>
    public void Add(TransactionStep step) => _steps.Add(step);

    /// <summary>Commits the transaction, which must not be used afterwards. An abandoned transaction has no effect.</summary>
    /// <inheritdoc cref="TransactionClient.ExecuteAsync(IReadOnlyList{TransactionStep}, TimeSpan?, CancellationToken)"/>
    public Task<TransactionOutcome> CommitAsync(TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _transactions.ExecuteAsync(_steps, _start, timeout, cancellation);
}
