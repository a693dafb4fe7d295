using System.Collections.Immutable;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Fitness;

/// <summary>Says whether a node is fit, slow or stalled, from its own readings and its peers' vitals. See docs/design/fitness.md.</summary>
/// <param name="electionTimeout">The longest one. Who raises it expects longer delays, so the limits grow with it.</param>
internal sealed class FitnessJudge(TimeSpan electionTimeout)
{
    private const int Samples = 6;
    private const int SlowRatio = 4;

    // A checkpoint takes dozens of syncs, so where every disk is slow, a long wait is no stall yet.
    private const int SyncsPerStall = 100;
    private const int MaxStallExtension = 4;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    // Causes come before their effects: a pause delays all the others, and a late loop lengthens round trips.
    private static readonly Delay[] Compared = [Delay.Pause, Delay.Sync, Delay.Loop, Delay.Pool, Delay.Network];

    private readonly TimeSpan _scale = Max(electionTimeout, TimeSpan.FromMilliseconds(1200));
    private readonly Probation _probation = new();
    private readonly ImmutableSortedDictionary<Delay, DelayWindow> _windows =
        Compared.ToImmutableSortedDictionary(delay => delay, delay => new DelayWindow(delay == Delay.Pause ? 2 * Samples : Samples));

    private bool _lookedSlow;

    /// <summary>The time from one review to the next.</summary>
    public static TimeSpan Interval => TimeSpan.FromMilliseconds(500);

    public TimeSpan StallLimit => Max(4 * _scale, TimeSpan.FromSeconds(5));

    public FitnessVerdict Verdict { get; private set; }

    /// <summary>False well before a hung disk counts as stalled, since refusing to stop another node costs little.</summary>
    public bool CanStore { get; private set; } = true;

    /// <summary>Whether the node is unfit, or has not been fit for long enough.</summary>
    public bool IsOnProbation { get; private set; }

    /// <summary>How long nearly all recent syncs took at least.</summary>
    public TimeSpan LastingSync => LastingOf(Delay.Sync);

    /// <inheritdoc cref="Vitals.Usual"/>
    public ImmutableSortedDictionary<Delay, TimeSpan> Usual =>
        Compared.Where(delay => !_windows[delay].IsEmpty).ToImmutableSortedDictionary(delay => delay, UsualOf);

    /// <param name="peers">Of the peers that have answered lately.</param>
    public void Review(MonotonicTime now, FitnessReading reading, IReadOnlyCollection<Vitals> peers)
    {
        Record(now, reading);
        TimeSpan stallLimit = StallLimitAmong(peers);
        FitnessVerdict? slow = FindSlow(peers);

        // The peers' vitals are one review old, so trouble that strikes all looks like this node's own at first.
        Verdict = FindStall(reading, stallLimit) ?? (_lookedSlow ? slow : null) ?? default;
        _lookedSlow = slow is not null;
        CanStore = Verdict.Level != FitnessLevel.Stalled && reading.OpenSync < stallLimit / 4;

        // A node that stood still has lost its leaders by their silence, and may stand still again.
        bool stoodStill = !reading.IsCatchingUp && (reading.Paused >= _scale || reading.Elapsed >= stallLimit);
        if (Verdict.Level != FitnessLevel.Fit || stoodStill)
        {
            _probation.OnUnfit(now);
        }

        IsOnProbation = _probation.Lasts(now);
    }

    private static FitnessVerdict? FindStall(FitnessReading reading, TimeSpan limit)
    {
        (Delay, TimeSpan)[] open = [(Delay.Sync, reading.OpenSync), (Delay.Read, reading.OpenRead), (Delay.Apply, reading.OpenApply)];
        foreach ((Delay cause, TimeSpan age) in open)
        {
            if (age >= limit)
            {
                return new FitnessVerdict(FitnessLevel.Stalled, cause, age);
            }
        }

        return null;
    }

    /// <summary>What more than half of the peers stay within; null if none has measured it.</summary>
    private static TimeSpan? OfMost(IReadOnlyCollection<Vitals> peers, Delay delay)
    {
        TimeSpan[] ascending = [.. peers.Where(peer => peer.Usual.ContainsKey(delay)).Select(peer => peer.Usual[delay]).Order()];
        return ascending is [] ? null : ascending[ascending.Length / 2];
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private TimeSpan StallLimitAmong(IReadOnlyCollection<Vitals> peers)
    {
        TimeSpan byPeers = SyncsPerStall * (OfMost(peers, Delay.Sync) ?? TimeSpan.Zero);
        return TimeSpan.FromTicks(Math.Clamp(byPeers.Ticks, StallLimit.Ticks, MaxStallExtension * StallLimit.Ticks));
    }

    private FitnessVerdict? FindSlow(IReadOnlyCollection<Vitals> peers)
    {
        foreach (Delay delay in Compared)
        {
            TimeSpan own = LastingOf(delay);
            if (own >= HarmlessBelow(delay) && OfMost(peers, delay) is { } usual && own >= SlowRatio * usual)
            {
                return new FitnessVerdict(FitnessLevel.Slow, delay, own, usual);
            }
        }

        return null;
    }

    /// <summary>Load alone delays the loop and the pool, so their limits are high.</summary>
    private TimeSpan HarmlessBelow(Delay delay) => delay switch
    {
        Delay.Pause => Second / 4,
        Delay.Sync => _scale / 16,
        Delay.Network => _scale / 8,
        Delay.Loop => _scale / 4,
        _ => _scale,
    };

    // Pauses may come seconds apart, so they are added up.
    private TimeSpan LastingOf(Delay delay) => delay == Delay.Pause ? _windows[delay].Mean : _windows[delay].Lasting;

    private TimeSpan UsualOf(Delay delay) => delay == Delay.Pause ? _windows[delay].Mean : _windows[delay].Median;

    private void Record(MonotonicTime now, FitnessReading reading)
    {
        foreach (DelayWindow window in _windows.Values)
        {
            window.DropOld(now);
        }

        if (reading.IsCatchingUp)
        {
            return;
        }

        TimeSpan elapsed = Max(reading.Elapsed, Interval);
        TimeSpan lateness = elapsed - Interval;
        TimeSpan pausedPerSecond = Second * Math.Min(1, reading.Paused / elapsed);
        _windows[Delay.Pause].Add(now, pausedPerSecond);
        if (lateness >= Interval)
        {
            // It also stands for the reviews that it swallowed, but a single pause must not fill the window.
            _windows[Delay.Pause].Add(now, pausedPerSecond);
        }

        _windows[Delay.Loop].Add(now, lateness);
        _windows[Delay.Pool].Add(now, reading.PoolWait);
        if (reading.QuickestSync is not null || reading.OpenSync > TimeSpan.Zero)
        {
            _windows[Delay.Sync].Add(now, reading.QuickestSync ?? reading.OpenSync);
        }

        if (reading.NearestRoundTrip is { } roundTrip)
        {
            // The question and its answer have each waited for this node's loop.
            _windows[Delay.Network].Add(now, Max(roundTrip - (2 * lateness), TimeSpan.Zero));
        }
    }
}
