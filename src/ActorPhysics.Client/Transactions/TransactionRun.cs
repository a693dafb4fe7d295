using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// One transaction from its steps to its outcome. It is tried again, under a new name and its old age, when an older transaction made it give way or its keys had
/// moved; a try is left only when it is known that nothing of it took effect.
/// </summary>
internal sealed class TransactionRun(ITransactionCarrier carrier, PartRequests requests, IReadOnlyList<TransactionStep> steps, LogTime start, LogTime snapshot, TimeSpan timeout)
{
    private readonly TimeLimit _deadline = new(carrier.Clock, timeout);
    private readonly ushort _ticksAfterStart = (ushort)(carrier.Clock.GetUtcNow().UtcTicks % TimeSpan.TicksPerMillisecond);
    private LogTime _start = start;
    private LogTime _firstStart;
    private RequestException? _refusal;
    private bool _needsFreshMaps;

    public async Task<TransactionOutcome> RunAsync(CancellationToken cancellation)
    {
        // Who has thought for long before committing is young again: groups take nothing new of a transaction that began beyond their horizon. So is who began
        // before this client learned that its clock is ahead.
        LogTime now = requests.Now;
        _start = now.MillisecondsSince(_start) > TransactionLimits.HorizonMs / 2 || TransactionLimits.IsAhead(_start, now) ? now : _start;
        for (int round = 0; ; round++)
        {
            var id = new TransactionId(_start, DrawNonce());
            if (await TryReadMapsAsync(cancellation).ConfigureAwait(false) is not { } maps)
            {
                // Nobody was asked for anything, in this round.
                return new TransactionOutcome(TransactionFate.Aborted, new TransactionHandle(id, [])) { Reason = AbortReason.TimedOut, Detail = "The shard map could not be read." };
            }

            TransactionParts parts = TransactionParts.Divide(id, steps, maps, snapshot);
            var run = new SettlementRun(requests, parts.Handle);
            await BeginAsync(parts, run, cancellation).ConfigureAwait(false);
            TransactionOutcome outcome = await ConcludeAsync(parts, run).ConfigureAwait(false);
            if (_refusal is RequestRefusedException { Outcome: ResponseOutcome.Refused })
            {
                // A leader could not decode a step. Its part was probed like any part that did not vote, so the fate is certain and only the reason is missing.
                return outcome.Fate == TransactionFate.Aborted ? outcome with { Reason = AbortReason.Refused, Detail = _refusal.Message } : outcome;
            }

            bool isWorthAnother = outcome is { Fate: TransactionFate.Aborted, Reason: AbortReason.Wounded } && _refusal is null && !_deadline.IsPast && !cancellation.IsCancellationRequested;
            if (!isWorthAnother)
            {
                return outcome.IsCommitted || _refusal is null ? outcome : throw _refusal;
            }

            await requests.PauseForLockAsync(round, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Random bits below the fraction of the millisecond, so that transactions of one millisecond queue in the order in which they began.</summary>
    private UInt128 DrawNonce() => ((UInt128)_ticksAfterStart << 112) | (new UInt128(requests.Runtime.NextId(), requests.Runtime.NextId() | 1) & (UInt128.MaxValue >> 16));

    /// <summary>Executes the only part, or prepares all of them at once. What was heard stands in the run; who did not answer in time is not in it.</summary>
    private async Task BeginAsync(TransactionParts parts, SettlementRun run, CancellationToken cancellation)
    {
        long began = carrier.Clock.GetTimestamp();
        PartReply?[] answers;
        if (parts.Orders.Length == 1)
        {
            answers = [await BeginAsync(CommandKind.Execute, parts, parts.Orders[0], giveUp: null, cancellation).ConfigureAwait(false)];
        }
        else
        {
            using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            answers = await Task.WhenAll(parts.Orders.Select(order => BeginAsync(CommandKind.Prepare, parts, order, giveUp, giveUp.Token))).ConfigureAwait(false);
        }

        // Before the parts are heard: what one of them objects to says more.
        if (cancellation.IsCancellationRequested || _deadline.IsPast)
        {
            run.Settlement.BlameOn(AbortReason.TimedOut);
        }

        for (int i = 0; i < answers.Length; i++)
        {
            if (answers[i] is { } reply)
            {
                run.Hear(parts.Orders[i].Id.Part, reply with { Answer = Learn(parts.Handle.Id, reply, carrier.Clock.GetElapsedTime(began)) });
            }
        }
    }

    /// <param name="giveUp">Cancelled when the part is lost: the others need not go on waiting for their keys. Null when there are no others.</param>
    private async Task<PartReply?> BeginAsync(CommandKind kind, TransactionParts parts, PartOrder order, CancellationTokenSource? giveUp, CancellationToken cancellation)
    {
        PartReply? reply = null;
        try
        {
            PartAnchor anchor = parts.Handle.Parts[(int)order.Id.Part.Value];
            reply = await requests.BeginAsync(kind, anchor, order, _deadline, cancellation).ConfigureAwait(false);
        }
        catch (Exception trouble) when (
            trouble is RequestException { MayHaveTakenEffect: true } or RequestTimedOutException or OperationCanceledException or TimeoutException or OverloadedException)
        {
            // Whether it was prepared all the same is found out when the outcome is.
            reply = null;
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome is ResponseOutcome.NoSuchGroup or ResponseOutcome.BadRequest or ResponseOutcome.NotAuthorized)
        {
            // Nobody has it and nobody will: no sending of it is open. So the part has voted no, and the others can let go of their keys.
            _refusal = refusal;
            reply = new PartReply(new TransactionAnswer(PartState.Aborted, default) { Reason = AbortReason.Refused }, default, default);
        }
        catch (RequestException refusal)
        {
            // Nobody will ever do this part; what the others have prepared must be let go before the caller hears of it.
            _refusal = refusal;
        }

        if (giveUp is not null && reply?.Answer.State is not (PartState.Prepared or PartState.Committed))
        {
            await requests.Runtime.CancelAsync(giveUp).ConfigureAwait(false);
        }

        return reply;
    }

    /// <summary>What the outcome is: committed as soon as all parts are prepared, whoever is still to be told. Otherwise it is settled now.</summary>
    private async Task<TransactionOutcome> ConcludeAsync(TransactionParts parts, SettlementRun run)
    {
        TransactionSettlement settlement = run.Settlement;
        if (!settlement.IsCommitted && settlement.Decision == PartState.Unknown)
        {
            await run.RunAsync(static known => known.IsCommitted || known.Decision != PartState.Unknown, new TimeLimit(carrier.Clock, requests.Grace)).ConfigureAwait(false);
        }

        bool isCommitted = settlement.IsCommitted;
        (_, LogTime time) = settlement.Told;
        bool isKnown = isCommitted || (settlement.Decision == PartState.Aborted && !settlement.IsForgotten);
        var outcome = new TransactionOutcome(isCommitted ? TransactionFate.Committed : isKnown ? TransactionFate.Aborted : TransactionFate.Unknown, parts.Handle)
        {
            Time = time,
            Results = isCommitted ? parts.Collect(run.Results) : [],
            Commands = isCommitted ? [.. steps.Where(step => step.Command is not null)] : null,
            Proofs = isCommitted ? [.. run.Proofs] : [],
            Reason = isCommitted || !isKnown ? AbortReason.None : settlement.Reason,
            Detail = isCommitted || !isKnown ? "" : settlement.Detail,
        };
        if (settlement.Next().Count > 0)
        {
            requests.FinishLater(run);
        }

        return outcome;
    }

    /// <summary>Learns from a refusal what to do better next time.</summary>
    private TransactionAnswer Learn(TransactionId id, PartReply reply, TimeSpan elapsed)
    {
        TransactionAnswer answer = reply.Answer;
        if (answer.Obstacle == TransactionObstacle.Scattered)
        {
            _needsFreshMaps = true;
        }
        else if (answer.Obstacle == TransactionObstacle.ClockAhead || answer.State == PartState.Forgotten)
        {
            // This client's clock is wrong by more than a cluster's may be apart: the group's is taken.
            // A group whose time was set back also tells the first start that it accepts.
            _firstStart = LogTime.Max(_firstStart, answer.Time);
            _start = LogTime.Max(answer.LogTime, _firstStart);
            requests.LearnTime(answer.LogTime);
        }

        // One that was too old for the group already when it was sent for the first time was never let in, so there is nothing that could be forgotten.
        bool wasAlwaysTooOld = answer.State == PartState.Forgotten
            && answer.LogTime.MillisecondsSince(id.Start) > TransactionLimits.HorizonMs + TransactionLimits.MaxAheadMs + elapsed.TotalMilliseconds;

        // After a rewind a group may count even a new transaction as forgotten.
        wasAlwaysTooOld |= answer.State == PartState.Forgotten && answer.Time != default && reply.IsOnlySending;
        return wasAlwaysTooOld ? answer with { State = PartState.Aborted, Reason = AbortReason.Wounded } : answer;
    }

    /// <summary>The map of each space that the steps name; null when the time is over before they are known.</summary>
    private async Task<Dictionary<string, ShardMap>?> TryReadMapsAsync(CancellationToken cancellation)
    {
        var maps = new Dictionary<string, ShardMap>(StringComparer.Ordinal);
        try
        {
            foreach (string space in steps.Select(step => step.Space).Where(space => space.Length > 0).Distinct(StringComparer.Ordinal))
            {
                maps.Add(space, await carrier.MapOfAsync(space, _needsFreshMaps, _deadline.Remaining, cancellation).ConfigureAwait(false));
            }
        }
        catch (Exception late) when (late is OperationCanceledException or RequestException and not RequestRefusedException)
        {
            return null;
        }

        _needsFreshMaps = false;
        return maps;
    }
}
