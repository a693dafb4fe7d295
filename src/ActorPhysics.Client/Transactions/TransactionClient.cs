using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// Transactions over any keys of any spaces and groups: strictly serializable, all or nothing (docs/design/transactions.md). All members may be called from many
/// threads at once.
/// </summary>
public sealed class TransactionClient
{
    private readonly ITransactionCarrier _carrier;
    private readonly PartRequests _requests;

    /// <param name="carrier">Brings commands to groups.</param>
    public TransactionClient(ITransactionCarrier carrier)
        : this(carrier, ClientRuntime.Default)
    {
    }

    internal TransactionClient(ITransactionCarrier carrier, ClientRuntime runtime) => (_carrier, _requests) = (carrier, new PartRequests(carrier, runtime));

    /// <summary>
    /// Carries steps out as one transaction. Where all keys belong to one group that is one round trip, like a plain command; otherwise each group is asked
    /// once, all at the same time.
    /// </summary>
    /// <param name="steps">At least one. Commands about one key take effect in this order.</param>
    /// <param name="timeout">How long it may take; null for <see cref="ClientOptions.RequestTimeout"/>. What became of it is found out for a little longer.</param>
    /// <param name="cancellation">Ends it like the timeout.</param>
    /// <returns>The outcome, whatever it is: this throws only when the steps cannot be carried out by anybody.</returns>
    /// <exception cref="RequestRefusedException">A space or group does not exist, or does not take transactions.</exception>
    public Task<TransactionOutcome> ExecuteAsync(IReadOnlyList<TransactionStep> steps, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        ExecuteAsync(steps, _requests.Now, timeout, cancellation);

    /// <summary>Begins a transaction that reads before it decides what to write.</summary>
    public Transaction Begin() => new(_carrier, this, _requests.Now);

    /// <summary>What became of a transaction; one that is not decided yet is. This is known for a minute after it began, longer where a group was away, and always while it is in doubt.</summary>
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
            { IsForgotten: true } => new TransactionOutcome(TransactionFate.Unknown, handle) { Detail = "It began too long ago: its groups have forgotten it." },
            { Decision: PartState.Aborted } => new TransactionOutcome(TransactionFate.Aborted, handle) { Reason = settlement.Reason, Detail = settlement.Detail },
            _ => new TransactionOutcome(TransactionFate.Unknown, handle) { Detail = "Its groups did not answer." },
        };
    }

    internal Task<TransactionOutcome> ExecuteAsync(IReadOnlyList<TransactionStep> steps, LogTime start, TimeSpan? timeout, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(steps);
        ArgumentOutOfRangeException.ThrowIfZero(steps.Count);
        return new TransactionRun(_carrier, _requests, steps, start, timeout ?? _carrier.RequestTimeout).RunAsync(cancellation);
    }

    /// <summary>A request of the same client has met a key that a transaction holds.</summary>
    internal void Hurry() => _requests.Conclusions.Hurry();

    /// <summary>Waits a moment for what is left to be done of transactions whose outcome is known. Nodes do it otherwise, some time later.</summary>
    public Task CloseAsync(TimeSpan patience) => _requests.CloseAsync(patience);
}
