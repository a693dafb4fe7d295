using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>Runs atomic, strictly serializable transactions across spaces and groups (docs/engine/transactions.md). Thread-safe.</summary>
public sealed class TransactionClient
{
    private readonly ITransactionCarrier _carrier;
    private readonly PartRequests _requests;
    private readonly SnapshotWarmup _warmup;

    /// <param name="carrier">Brings commands to groups.</param>
    public TransactionClient(ITransactionCarrier carrier)
        : this(carrier, ClientRuntime.Default)
    {
    }

    internal TransactionClient(ITransactionCarrier carrier, ClientRuntime runtime) =>
        (_carrier, _requests, _warmup) = (carrier, new PartRequests(carrier, runtime), new SnapshotWarmup(carrier));

    /// <summary>Runs the steps as one transaction. Without contention it takes one round trip to each group, in parallel.</summary>
    /// <param name="steps">At least one. Commands about one key take effect in this order.</param>
    /// <param name="timeout">Null for <see cref="ClientOptions.RequestTimeout"/>. The call may take a little longer, to learn the outcome.</param>
    /// <param name="cancellation">Ends it like the timeout.</param>
    /// <returns>The outcome. An abort or an unknown outcome is returned, not thrown.</returns>
    /// <exception cref="RequestRefusedException">A space or group does not exist, or does not take transactions.</exception>
    public Task<TransactionOutcome> ExecuteAsync(IReadOnlyList<TransactionStep> steps, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        ExecuteAsync(steps, _requests.Now, snapshot: default, timeout, cancellation);

    /// <summary>Begins a transaction that reads before it decides what to write.</summary>
    public Transaction Begin() => Begin(TransactionIsolation.Serializable);

    /// <summary>Begins a transaction at an isolation level. A snapshot is taken by the first read; a later read throws <see cref="SnapshotLostException"/> if it is gone.</summary>
    public Transaction Begin(TransactionIsolation isolation) => isolation switch
    {
        TransactionIsolation.Serializable => new(_carrier, this, _requests.Now, snapshot: null),
        TransactionIsolation.Snapshot => new(_carrier, this, _requests.Now, new TransactionSnapshot(_carrier, _requests, _warmup)),
        _ => throw new ArgumentOutOfRangeException(nameof(isolation), isolation, "The isolation levels are Serializable and Snapshot."),
    };

    /// <summary>
    /// Returns a transaction's outcome, and forces a decision if there is none. Outcomes are kept for at least a minute from the transaction's start,
    /// and while it is in doubt.
    /// </summary>
    public async Task<TransactionOutcome> AskAsync(TransactionHandle handle, TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(handle);
        if (handle.Parts.IsEmpty)
        {
            return new TransactionOutcome(TransactionFate.Aborted, handle) { Reason = AbortReason.TimedOut, Detail = "It ended before any group was asked." };
        }

        var run = new SettlementRun(_requests, handle);
        await run.RunAsync(static known => known.Decision != PartState.Unknown, new TimeLimit(_carrier.Clock, timeout ?? _carrier.RequestTimeout)).ConfigureAwait(false);
        TransactionSettlement settlement = run.Settlement;
        if (!settlement.IsOver)
        {
            _requests.FinishLater(run);
        }

        return settlement switch
        {
            { Decision: PartState.Committed } => new TransactionOutcome(TransactionFate.Committed, handle) { Time = settlement.Time, Results = handle.Parts.Length == 1 ? run.Results[0] : [] },
            { IsForgotten: true } => new TransactionOutcome(TransactionFate.Unknown, handle) { Detail = "The transaction is too old: its outcome has expired." },
            { MayBeForgotten: true } => new TransactionOutcome(TransactionFate.Unknown, handle) { Detail = TransactionSettlement.MayRepeatStart },
            { Decision: PartState.Aborted } => new TransactionOutcome(TransactionFate.Aborted, handle) { Reason = settlement.Reason, Detail = settlement.Detail },
            _ => new TransactionOutcome(TransactionFate.Unknown, handle) { Detail = "Its groups did not answer." },
        };
    }

    internal Task<TransactionOutcome> ExecuteAsync(IReadOnlyList<TransactionStep> steps, LogTime start, LogTime snapshot, TimeSpan? timeout, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(steps);
        ArgumentOutOfRangeException.ThrowIfZero(steps.Count);
        return new TransactionRun(_carrier, _requests, steps, start, snapshot, timeout ?? _carrier.RequestTimeout).RunAsync(cancellation);
    }

    /// <summary>A request of the same client has met a key that a transaction holds.</summary>
    internal void Hurry() => _requests.Conclusions.Hurry();

    /// <summary>Waits for the cleanup of decided transactions. The nodes finish whatever is left.</summary>
    public Task CloseAsync(TimeSpan patience) => _requests.CloseAsync(patience);
}
