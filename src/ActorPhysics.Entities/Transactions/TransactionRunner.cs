using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Runs a transaction's body until it commits. The first attempt is optimistic. Later ones hold the entities that the one before has used, in the order of
/// their keys. A hold only prevents starvation: the commit checks every version anyway. The first few attempts at a hot entity run in the
/// <see cref="TransactionLane"/> instead. Only the first attempt reads without confirmation. See docs/design/entity-transactions.md.
/// </summary>
/// <param name="key">Null without an idempotency key.</param>
internal sealed class TransactionRunner<T>(
    EntityClient entities, Func<EntityTransaction, Task<T>> body, ITransactionKey? key, CancellationToken cancellation)
{
    private const int MaxAttemptsInLane = 8;
    private const int MaxTimeoutsInLane = 2;

    private static readonly TransactionOutcome Confirmed =
        new(TransactionFate.Committed, new TransactionHandle(default, []));

    private readonly TimeLimit _deadline = new(entities.Caller.Clock, entities.Timeout);

    private EntityCaller Caller => entities.Caller;

    private static ValueCodec Codec => ValueCodec.Of(typeof(T), JsonRole.Reply);

    public async Task<T> RunAsync()
    {
        using var report = new TransactionReport(Caller);
        try
        {
            T result = await RunAttemptsAsync(report).ConfigureAwait(false);
            report.OnEnded(fault: null);
            return result;
        }
        catch (RequestTimedOutException late)
        {
            var explained = new RequestTimedOutException(report.Explain(late.Message));
            report.OnEnded(explained);
            throw explained;
        }
        catch (Exception fault)
        {
            report.OnEnded(fault);
            throw;
        }
    }

    private async Task<T> RunAttemptsAsync(TransactionReport report)
    {
        EntityTransaction attempt = BeginAttempt(UnconfirmedLoads.NewHold(Caller.Runtime), earlierKeys: []);
        ByteString[] held = [];
        int timeouts = 0;
        for (int number = 1; ; number++)
        {
            if (await FindFirstReplyAsync(attempt, mayGoAhead: number == 1).ConfigureAwait(false) is { } first)
            {
                return Repeat(first);
            }

            long began = Caller.Clock.GetTimestamp();
            try
            {
                await attempt.Loads.HoldAllAsync(Array.ConvertAll(held, attempt.Copies.Open), _deadline)
                    .ConfigureAwait(false);
                bool isOnCallersThread = key is null && number == 1;
                (T? result, ExceptionDispatchInfo? failure) = await RunBodyAsync(attempt, isOnCallersThread).ConfigureAwait(false);
                if (await attempt.Loads.FirstReply.ConfigureAwait(false) is { } late)
                {
                    return Repeat(late);
                }

                // A failure counts only if what the body read was consistent.
                if (await TryConcludeAsync(attempt, result, failure).ConfigureAwait(false) is { } offer)
                {
                    failure?.Throw();
                    EffectWatch.Note(!offer.IsEmpty);
                    return result!;
                }
            }
            finally
            {
                attempt.Release();
                report.OnAttemptEnded(attempt);
            }

            // Transactions with holds of their own pass one by one. If one slow round sent all that way, the lane would starve behind them.
            timeouts += attempt.Loads.Seat is { HasTimedOut: true } ? 1 : 0;
            ByteString[] keys = Array.ConvertAll(attempt.Copies.All, static copy => copy.Key);
            bool usesLane = number < MaxAttemptsInLane && timeouts < MaxTimeoutsInLane
                && attempt.Loads is { MayJoinLane: true, Seat: not { MustRunAlone: true } }
                && Array.Exists(keys, Caller.Lane.HotKeys.Contains);
            held = usesLane ? [] : keys;
            uint holdMs = usesLane ? 0 : Holds.DurationMsAfter(Caller.Clock.GetElapsedTime(began));
            var hold = new Hold
            {
                Transaction = Caller.Runtime.NextId() | 1,
                DurationMs = holdMs,
                Name = report.Name,
                Insists = number > 1,
            };
            attempt = BeginAttempt(hold, usesLane ? keys : []);
        }
    }

    /// <summary>Runs the body on the replies of an earlier run. No entity is read or changed.</summary>
    public async Task<(T? Result, ExceptionDispatchInfo? Failure)> ReplayAsync(CallJournal journal)
    {
        var attempt = new EntityTransaction(entities, new CopyLoader(Caller, new Hold(), () => _deadline, cancellation))
        {
            Journal = journal,
        };
        try
        {
            return await RunBodyAsync(attempt, isOnCallersThread: false).ConfigureAwait(false);
        }
        finally
        {
            attempt.Release();
        }
    }

    /// <summary>An attempt that holds entities must not wait in the lane, whose round may wait for them.</summary>
    private EntityTransaction BeginAttempt(Hold hold, ByteString[] earlierKeys)
    {
        var loads = new CopyLoader(Caller, hold, () => _deadline, cancellation)
        {
            MayJoinLane = hold.DurationMs == 0,
            EarlierKeys = earlierKeys,
        };
        return new EntityTransaction(entities, loads) { Journal = key?.NewJournal() };
    }

    /// <param name="mayGoAhead">Whether to return null at once for a key that looks unused. The attempt then waits for the read.</param>
    private async Task<CallReply?> FindFirstReplyAsync(EntityTransaction attempt, bool mayGoAhead)
    {
        if (key is null)
        {
            return null;
        }

        attempt.Loads.FirstReply = key.FirstReplyAsync(_deadline.Remaining, cancellation);
        bool goesAhead = mayGoAhead && await key.LooksUnusedAsync(_deadline.Remaining, cancellation).ConfigureAwait(false);
        return goesAhead && !attempt.Loads.FirstReply.IsCompleted ? null
            : await attempt.Loads.FirstReply.ConfigureAwait(false);
    }

    /// <summary>Returns the offer that has committed; null if the body must run again.</summary>
    private async Task<Offer?> TryConcludeAsync(EntityTransaction attempt, T? result, ExceptionDispatchInfo? failure)
    {
        Offer? offer = null;
        try
        {
            if (failure is { SourceException: RequestTimedOutException or OperationCanceledException })
            {
                failure.Throw();
            }

            if (attempt.Loads.HasYielded)
            {
                return null;
            }

            offer = OfferOf(attempt, result, failure);
            return offer.IsEmpty || await TryCommitAsync(offer, attempt.Loads.Seat).ConfigureAwait(false) ? offer
                : null;
        }
        catch (Exception fault) when (MayComeFromStaleRead(fault, wasOffered: offer is not null))
        {
            if (await attempt.Loads.HasStaleReadsAsync(attempt.Copies.All).ConfigureAwait(false))
            {
                return null;
            }

            throw;
        }
    }

    /// <summary>Whether a failure has kept the commit from checking the reads, and from taking effect.</summary>
    private bool MayComeFromStaleRead(Exception fault, bool wasOffered) => !cancellation.IsCancellationRequested
        && (wasOffered ? fault is RequestRefusedException : fault is not RequestTimedOutException);

    private async Task<(T?, ExceptionDispatchInfo?)> RunBodyAsync(EntityTransaction attempt, bool isOnCallersThread)
    {
        Flow flow = attempt.Body;
#pragma warning disable MA0042 // DisposeAsync waits for the callback, and this method may continue inside it.
        using ITimer limit = Caller.Clock.CreateTimer(_ => flow.Abandon(TimedOut()), state: null, _deadline.Remaining, Timeout.InfiniteTimeSpan);
        using CancellationTokenRegistration cancelled = cancellation.Register(() => flow.Abandon(new OperationCanceledException(cancellation)));
#pragma warning restore MA0042
        try
        {
            T? result = default;
            _ = StartAsync(flow, async () => result = await body(attempt).ConfigureAwait(true), isOnCallersThread);
            await flow.WaitAsync().ConfigureAwait(false);

            await attempt.RequireAwaitedAsync().ConfigureAwait(false);
            return (result, null);
        }
        catch (Exception fault)
        {
            return (default, ExceptionDispatchInfo.Capture(fault));
        }
    }

    private static ByteString Encode(T? result) => result is EncodedResult encoded ? encoded.Bytes : Codec.Encode(result);

    private static T Repeat(CallReply first)
    {
        EffectWatch.Note(first.Kind == ReplyKind.Done);
        return (T)Decode(first)!;
    }

    private static object? Decode(CallReply reply)
    {
        if (typeof(T) != typeof(EncodedResult))
        {
            return reply.Unwrap(Codec);
        }

        reply.Unwrap(codec: null);
        return new EncodedResult(reply.Json);
    }

    private static RequestTimedOutException TimedOut() => new("The transaction's body, or one of its calls, did not return in time.");

    /// <summary>A repeated attempt has its entities loaded, so a handler could block before the body first pauses.</summary>
    private async Task StartAsync(Flow flow, Func<ValueTask> code, bool isOnCallersThread)
    {
        if (!isOnCallersThread)
        {
            await entities.Services.Flows.SwitchThread();
        }

        flow.Start(code);
    }

    private Offer OfferOf(EntityTransaction attempt, T? result, ExceptionDispatchInfo? failure)
    {
        EntityCopy[] seen = attempt.End(keepsChanges: failure is null);
        EntityCopy.LinkErasures(seen);
        return new Offer(
            seen, key?.ToStep(attempt, seen, failure?.SourceException, () => Encode(result)), attempt.Queries);
    }

    private async Task<bool> TryCommitAsync(Offer offer, Seat? seat)
    {
        TransactionOutcome? outcome = await (seat is null ? CommitAloneAsync(offer) : CommitInRoundAsync(offer, seat)).ConfigureAwait(false);
        EffectWatch.Note(outcome?.Fate == TransactionFate.Unknown);
        return outcome switch
        {
            { Fate: TransactionFate.Committed } => true,
            { Fate: TransactionFate.Unknown } => throw InDoubt(outcome.Detail),
            { Reason: AbortReason.Refused } => throw new RequestRefusedException(ResponseOutcome.Refused, outcome.Detail),
            _ when cancellation.IsCancellationRequested => throw new OperationCanceledException(cancellation),
            _ when _deadline.IsPast =>
                throw new RequestTimedOutException($"The transaction was aborted: {outcome?.Reason ?? AbortReason.Conflict}. {outcome?.Detail}"),
            _ => false,
        };
    }

    private async Task<TransactionOutcome?> CommitAloneAsync(Offer offer)
    {
        if (await offer.TryConfirmAsync(Caller, _deadline, cancellation).ConfigureAwait(false) is { } isCurrent)
        {
            return isCurrent ? Confirmed : null;
        }

        List<TransactionStep> steps = offer.ToSteps(Caller.Runtime);
        TransactionOutcome outcome = await Caller.Transactions.ExecuteAsync(steps, _deadline.Remaining, cancellation).ConfigureAwait(false);
        if (outcome.Fate == TransactionFate.Aborted)
        {
            Caller.Lane.HotKeys.NoteAbort(offer.Copies.Where(copy => copy.Commit!.Outcomes.Count > 0).Select(copy => copy.Key));
        }

        return outcome;
    }

    /// <summary>Null if the round has not committed the offer. The round goes on for the others if this caller gives up.</summary>
    private async Task<TransactionOutcome?> CommitInRoundAsync(Offer offer, Seat seat)
    {
        // A body that has had no turn has seen nothing of a round.
        if (!seat.Turn.Task.IsCompleted || await seat.Turn.Task.ConfigureAwait(false) is null)
        {
            seat.Offer.TrySetResult(null);
            return await CommitAloneAsync(offer).ConfigureAwait(false);
        }

        if (!seat.Offer.TrySetResult(offer))
        {
            seat.MustRunAlone = true;
            return null;
        }

        Task waited = seat.Outcome.Task.WaitAsync(_deadline.Remaining, Caller.Clock, cancellation);
        await TransactionLane.WaitAsync(waited).ConfigureAwait(false);
        if (!seat.Outcome.Task.IsCompleted)
        {
            EffectWatch.Note(mayHaveTakenEffect: true);
            throw InDoubt("The commit that it shares with other transactions has not ended.");
        }

        return await seat.Outcome.Task.ConfigureAwait(false);
    }

    private OutcomeUnknownException InDoubt(string detail) =>
        new(cancellation.IsCancellationRequested ? UnknownCause.Cancellation : UnknownCause.Deadline, detail, cancellation);
}
