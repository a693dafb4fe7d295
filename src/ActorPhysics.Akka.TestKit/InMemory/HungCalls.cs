using System.Collections.Concurrent;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>The value of <see cref="InMemoryExtensions.AssumeCallsHangAfter"/>.</summary>
internal sealed record HangLimit(TimeSpan Silence);

/// <summary>Finds the attempts that hang, so that the test's clock may pass them, and times them out by that clock. Thread-safe.</summary>
internal sealed class HungCalls(TimeProvider clock, HangLimit? configured)
{
    private static readonly TimeSpan DefaultSilence = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ShortestSilence = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<WatchedAttempt, (EffectId Id, string Route)> _running = [];

    // How often one entity's calls to one destination were found hanging since one of them ended by itself.
    private readonly ConcurrentDictionary<string, int> _hangs = new(StringComparer.Ordinal);

    /// <summary>Call it in the flow of an attempt that begins, and dispose of the result when that ends.</summary>
    public IDisposable Watch(EffectDelivery delivery, CancellationTokenSource limit, TimeSpan timeout)
    {
        // The clock stops at whole milliseconds.
        var due = DateTimeOffset.FromUnixTimeMilliseconds((clock.GetUtcNow() + timeout).ToUnixTimeMilliseconds());
        var attempt = new WatchedAttempt(limit, due, OnEnded);
        attempt.Enter();
        _running[attempt] = (delivery.Effect.Id, $"{delivery.Effect.Owner} > {delivery.Effect.Destination}");
        return attempt;
    }

    /// <summary>Returns the calls that hang, each with the next time at which the clock must stop for it.</summary>
    /// <param name="timeout">That of the wait.</param>
    public Dictionary<EffectId, DateTimeOffset> Find(TimeSpan timeout)
    {
        DateTimeOffset now = clock.GetUtcNow();
        Dictionary<EffectId, DateTimeOffset> hung = [];
        foreach ((WatchedAttempt attempt, (EffectId id, string route)) in _running)
        {
            attempt.Look(now);
            if (!attempt.IsHung && attempt.Silence >= SilenceFor(route, timeout))
            {
                attempt.IsHung = true;
                _hangs.AddOrUpdate(route, 1, static (_, count) => count + 1);
            }

            // The last move of the clock may have woken it.
            if (attempt.IsHung && attempt.AtThisTime > (attempt.IsDueAt(now) ? ShortestSilence : TimeSpan.Zero))
            {
                hung[id] = NextStop(attempt, now);
            }
        }

        return hung;
    }

    /// <summary>Times out the attempts that hang and have no time left. Returns whether there were any.</summary>
    public bool TimeOutDue()
    {
        WatchedAttempt[] due = [.. _running.Keys.Where(attempt => attempt.IsHung && attempt.IsDueAt(clock.GetUtcNow()))];
        Array.ForEach(due, attempt => attempt.TimeOut());
        return due.Length > 0;
    }

    /// <summary>The function may wait for a timer of the test's clock, which we cannot see. So the steps are small at first.</summary>
    private static DateTimeOffset NextStop(WatchedAttempt attempt, DateTimeOffset now)
    {
        DateTimeOffset next = now + TimeSpan.FromSeconds(Math.Max(1, (long)(now - attempt.LastRanAt).TotalSeconds / 4));
        return now < attempt.Due && attempt.Due < next ? attempt.Due : next;
    }

    /// <summary>It halves with each hang, or fifty attempts would take minutes.</summary>
    private TimeSpan SilenceFor(string route, TimeSpan timeout)
    {
        TimeSpan first = configured?.Silence ?? (timeout == Timeout.InfiniteTimeSpan ? DefaultSilence : timeout / 3);
        double ticks = Math.Max(Math.ScaleB(first.Ticks, -_hangs.GetValueOrDefault(route)), Math.Min(first.Ticks, ShortestSilence.Ticks));
        return TimeSpan.FromTicks((long)ticks);
    }

    private void OnEnded(WatchedAttempt attempt)
    {
        if (_running.TryRemove(attempt, out (EffectId Id, string Route) call) && !attempt.HasTimedOut && clock.GetUtcNow() < attempt.Due)
        {
            _hangs.TryRemove(call.Route, out _);
        }
    }
}
