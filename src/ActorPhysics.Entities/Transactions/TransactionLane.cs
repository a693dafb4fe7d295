using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Protocol.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Where one client's transactions wait when they reach a hot entity. It runs them in rounds, so that the entity is held and committed once for many.
/// Thread-safe. See docs/design/call-path.md.
/// </summary>
internal sealed class TransactionLane(EntityCaller caller)
{
    private const int MaxSeatsInRound = 128;

    // The longest that the others wait for one body, and for which a round gives out turns.
    private static readonly TimeSpan TurnTime = TimeSpan.FromMilliseconds(250);

    // For a round's reads, and for its commit. A shard that is silent or full must not hold back for long those who have nothing to do with it.
    private static readonly TimeSpan ShardTime = TimeSpan.FromSeconds(2);

    // A shard keeps an outcome no longer.
    private static readonly TimeSpan LongestAsking = TimeSpan.FromMilliseconds(TransactionLimits.HorizonMs);

    private readonly List<Seat> _waiting = [];
    private ByteString[] _lastShared = [];
    private bool _isRunning;

    public HotKeys HotKeys { get; } = new(caller.Clock);

    /// <summary>The rounds run outside the caller's flow, so admission has to be told of a wait for them. It does not throw.</summary>
    public static async Task WaitAsync(Task round)
    {
        CallWatch? watch = CallWatch.Current;
        watch?.BeginCall();
        await round.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        watch?.EndCall();
    }

    public void Join(Seat seat)
    {
        lock (_waiting)
        {
            _waiting.Add(seat);
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        // The rounds must not run in the flow of the body that came first.
        caller.Runtime.Post(() => _ = RunAsync());
    }

    private async Task RunAsync()
    {
        while (PeekSeats() is { Length: > 0 } seats)
        {
            var round = new TransactionRound(caller, Array.Exists(seats, static seat => seat.Insists));
            IEnumerable<ByteString> keys =
                seats.SelectMany(seat => seat.Keys).Concat(_lastShared.Where(HotKeys.Contains));
            await round.LoadAsync(keys, new TimeLimit(caller.Clock, ShardTime)).ConfigureAwait(false);
            foreach (Seat seat in seats.Where(seat => !round.HasHold(seat.HotKey)))
            {
                seat.Offer.TrySetResult(null);
                seat.Turn.SetResult(null);
            }

            List<Seat> accepted = await GiveTurnsAsync(round, [.. seats.Where(seat => !seat.Turn.Task.IsCompleted)]).ConfigureAwait(false);
            _lastShared = [.. round.SharedKeys];
            Array.ForEach(_lastShared, HotKeys.KeepHot);

            Task committed = CommitAsync(round, accepted);
            await committed.WaitAsync(ShardTime, caller.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Seat[] PeekSeats()
    {
        lock (_waiting)
        {
            _waiting.RemoveAll(seat => seat.Offer.Task.IsCompleted);
            _isRunning = _waiting.Count > 0;
            return [.. _waiting.Take(MaxSeatsInRound)];
        }
    }

    /// <summary>Those who get no turn stay first in the lane.</summary>
    private async Task<List<Seat>> GiveTurnsAsync(TransactionRound round, Seat[] seats)
    {
        List<Seat> accepted = [];
        var limit = new TimeLimit(caller.Clock, TurnTime);
        foreach (Seat seat in seats.TakeWhile((_, place) => place == 0 || !(round.IsFull || limit.IsPast)))
        {
            seat.Turn.SetResult(round);
            await ((Task)seat.Offer.Task).WaitAsync(TurnTime, caller.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            seat.Offer.TrySetResult(null);
            if (await seat.Offer.Task.ConfigureAwait(false) is { } offer && round.TryAccept(offer))
            {
                accepted.Add(seat);
            }
            else
            {
                caller.Runtime.Post(() => seat.Outcome.SetResult(null));
            }
        }

        return accepted;
    }

    /// <summary>Each caller goes on through the runtime, because its code may block.</summary>
    private async Task CommitAsync(TransactionRound round, List<Seat> seats)
    {
        try
        {
            TransactionOutcome? outcome = seats is [] || round.ToSteps() is not [_, ..] steps
                ? null
                : await ExecuteAsync(steps, seats).ConfigureAwait(false);
            seats.ForEach(seat => seat.MustRunAlone = outcome is { Reason: AbortReason.Refused });
            seats.ForEach(seat => seat.HasTimedOut = outcome is { Reason: AbortReason.TimedOut });
            seats.ForEach(seat => caller.Runtime.Post(() => seat.Outcome.SetResult(outcome?.Fate == TransactionFate.Aborted ? null : outcome)));
        }
        catch (RequestException refusal) when (!refusal.MayHaveTakenEffect)
        {
            // It may be another transaction's fault.
            seats.ForEach(seat => seat.MustRunAlone = true);
            seats.ForEach(seat => caller.Runtime.Post(() => seat.Outcome.SetResult(null)));
        }
        catch (Exception fault)
        {
            seats.ForEach(seat => caller.Runtime.Post(() => seat.Outcome.SetException(fault)));
        }
        finally
        {
            round.Release();
        }
    }

    private async Task<TransactionOutcome> ExecuteAsync(List<TransactionStep> steps, List<Seat> seats)
    {
        TransactionOutcome outcome = await caller.Transactions.ExecuteAsync(steps, ShardTime).ConfigureAwait(false);
        var asking = new TimeLimit(caller.Clock, caller.AllowBreakpoints(LongestAsking));
        while (outcome.Fate == TransactionFate.Unknown && !asking.IsPast && seats.Exists(seat => !seat.Deadline.IsPast))
        {
            await caller.Runtime.DelayAsync(TurnTime, caller.Clock, CancellationToken.None).ConfigureAwait(false);
            outcome = await AskAsync(outcome).ConfigureAwait(false);
        }

        return outcome;
    }

    /// <summary>The failure of a question says nothing about the commit.</summary>
    private async Task<TransactionOutcome> AskAsync(TransactionOutcome unknown)
    {
        try
        {
            return await caller.Transactions.AskAsync(unknown.Handle, ShardTime).ConfigureAwait(false);
        }
        catch (RequestException)
        {
            return unknown;
        }
    }
}
