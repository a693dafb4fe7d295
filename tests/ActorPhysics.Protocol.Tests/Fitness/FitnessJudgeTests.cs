using ActorPhysics.Core.Fitness;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fitness;

namespace ActorPhysics.Protocol.Tests.Fitness;

/// <summary>Three nodes, each of which sees the others' vitals one review late.</summary>
public sealed class FitnessJudgeTests
{
    private static readonly FitnessReading Sound = new(Ms(500)) { QuickestSync = Ms(2), NearestRoundTrip = Ms(1) };

    private static readonly Dictionary<string, FitnessReading> Slow = new()
    {
        ["Pause"] = Sound with { Elapsed = Ms(800), Paused = Ms(600) },
        ["Sync"] = Sound with { QuickestSync = Ms(200) },
        ["Loop"] = Sound with { Elapsed = Ms(900), NearestRoundTrip = Ms(800) },
        ["Pool"] = Sound with { PoolWait = Ms(3_000) },
        ["Network"] = Sound with { NearestRoundTrip = Ms(300) },
    };

    private static readonly Dictionary<string, Func<TimeSpan, FitnessReading>> Hung = new()
    {
        ["Sync"] = age => Sound with { QuickestSync = null, OpenSync = age },
        ["Read"] = age => Sound with { OpenRead = age },
        ["Apply"] = age => Sound with { OpenApply = age },
    };

    private readonly FitnessJudge[] _nodes = [new(Ms(1_200)), new(Ms(1_200)), new(Ms(1_200))];
    private MonotonicTime _now;

    public FitnessJudgeTests() => Run(seconds: 10, Sound);

    public static TheoryData<string> SlowCauses => [.. Slow.Keys];

    public static TheoryData<string> StallCauses => [.. Hung.Keys];

    private FitnessJudge First => _nodes[0];

    [Theory]
    [MemberData(nameof(SlowCauses))]
    public void A_node_is_slow_once_it_has_been_much_slower_than_its_peers_for_seconds(string cause)
    {
        Run(seconds: 2, Slow[cause]);
        Assert.False(First.IsOnProbation);

        Run(seconds: 1, Slow[cause]);

        Assert.Equal((FitnessLevel.Slow, cause), (First.Verdict.Level, First.Verdict.Cause.ToString()));
        Assert.True(First.CanStore);
        Assert.All(_nodes[1..], peer => Assert.False(peer.IsOnProbation));
    }

    [Theory]
    [MemberData(nameof(SlowCauses))]
    public void Nodes_that_are_all_slow_alike_stay_fit_from_beginning_to_end(string cause)
    {
        Run(seconds: 10, Slow[cause], others: Slow[cause]);
        Run(seconds: 10, Sound);

        Assert.All(_nodes, node => Assert.False(node.IsOnProbation));
    }

    [Fact]
    public void A_delay_that_is_small_or_comes_from_catching_up_is_no_trouble()
    {
        Run(seconds: 10, Sound with { QuickestSync = Ms(40), Elapsed = Ms(700), NearestRoundTrip = Ms(450) });
        Run(seconds: 10, Slow["Loop"] with { IsCatchingUp = true });

        Assert.False(First.IsOnProbation);
    }

    [Theory]
    [MemberData(nameof(StallCauses))]
    public void A_wait_of_five_seconds_is_a_stall_even_without_peers(string cause)
    {
        First.Review(_now, Hung[cause](Ms(4_500)), peers: []);
        Assert.Equal(FitnessLevel.Fit, First.Verdict.Level);

        First.Review(_now, Hung[cause](Ms(5_000)), peers: []);

        Assert.Equal((FitnessLevel.Stalled, cause), (First.Verdict.Level, First.Verdict.Cause.ToString()));
        Assert.False(First.CanStore);
    }

    [Fact]
    public void A_node_cannot_store_well_before_it_is_stalled()
    {
        Run(seconds: 0.5, Hung["Sync"](Ms(1_500)));

        Assert.Equal((FitnessLevel.Fit, false), (First.Verdict.Level, First.CanStore));
    }

    [Fact]
    public void Where_all_disks_are_slow_a_stall_takes_up_to_twenty_seconds()
    {
        FitnessReading slow = Sound with { QuickestSync = Ms(400) };
        Run(seconds: 5, slow, others: slow);

        Run(seconds: 1, slow with { OpenApply = Ms(19_500) }, others: slow);
        Assert.Equal(FitnessLevel.Fit, First.Verdict.Level);
        Run(seconds: 1, slow with { OpenApply = Ms(20_000) }, others: slow);
        Assert.Equal(FitnessLevel.Stalled, First.Verdict.Level);
    }

    [Fact]
    public void One_long_pause_brings_a_probation_and_no_verdict()
    {
        Run(seconds: 0.5, Sound with { Elapsed = Ms(18_000), Paused = Ms(17_800) });
        Run(seconds: 2, Sound);

        Assert.Equal((FitnessLevel.Fit, true), (First.Verdict.Level, First.IsOnProbation));
    }

    [Fact]
    public void The_probation_doubles_with_each_relapse_and_starts_anew_after_a_sound_hour()
    {
        double[] lengths = [.. Enumerable.Range(0, 7).Select(_ => SecondsOfProbation())];
        Assert.Equal([30, 60, 120, 240, 480, 960, 960], lengths);

        _now += TimeSpan.FromHours(1);
        Assert.Equal(30, SecondsOfProbation());
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private double SecondsOfProbation()
    {
        Run(seconds: 3, Hung["Read"](Ms(9_000)));
        MonotonicTime mended = _now;
        while (First.IsOnProbation)
        {
            _now += TimeSpan.FromSeconds(10);
            First.Review(_now, Sound, peers: []);
        }

        return _now.Since(mended).TotalSeconds;
    }

    private void Run(double seconds, FitnessReading first, FitnessReading? others = null)
    {
        for (int review = 0; review < 2 * seconds; review++)
        {
            _now += Ms(500);
            Vitals[] told = [.. _nodes.Select(node => new Vitals(node.Verdict.Level, node.CanStore, !node.IsOnProbation, node.Usual))];
            for (int at = 0; at < _nodes.Length; at++)
            {
                _nodes[at].Review(_now, at == 0 ? first : others ?? Sound, [.. told[..at], .. told[(at + 1)..]]);
            }
        }
    }
}
