using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Clocks;

namespace ActorPhysics.Protocol.Tests.Clocks;

/// <summary>Clocks are given by their errors in seconds.</summary>
public sealed class ClockJudgeTests
{
    private const int Day = 86_400;
    private const long StartMs = 1_700_000_000_000;

    private readonly ClockJudge _judge = new(jumpPatience: TimeSpan.FromMinutes(1));
    private long _elapsedMs;

    private MonotonicTime Now => MonotonicTime.FromMilliseconds(_elapsedMs);

    [Theory]
    [InlineData(3, new[] { 0, 0 }, 3, "Right")]
    [InlineData(5, new[] { 0, -5 }, 5, "Right")]
    [InlineData(6, new[] { 0, 0 }, 0, "Outvoted")]
    [InlineData(-Day, new[] { 0, 1 }, 0, "Outvoted")]
    [InlineData(0, new[] { 0, Day }, 0, "Right")]
    [InlineData(Day, new[] { Day, 0, 0, 0 }, 0, "Outvoted")]
    [InlineData(Day, new[] { 0 }, 0, "Disputed")]
    [InlineData(0, new[] { Day }, 0, "Disputed")]
    [InlineData(Day, new[] { Day, 0, 0 }, 0, "Disputed")]
    [InlineData(Day, new[] { -Day, 0 }, 0, "Disputed")]
    public void A_node_uses_its_own_clock_unless_others_contradict_it(int own, int[] peers, int used, string standing)
    {
        Hear(peers);

        Assert.Equal(used, Read(own));
        Assert.Equal(standing, _judge.Standing.ToString());
    }

    [Theory]
    [InlineData(-Day, 0)]
    [InlineData(0, -Day)]
    public void Of_two_clocks_that_agreed_the_one_that_has_not_jumped_counts(int own, int peer)
    {
        Hear(0);
        Read(0);

        Measure(peer);

        Assert.Equal(0, Read(own));
    }

    [Theory]
    [InlineData(4, 1, new[] { 0, 0 }, true)]
    [InlineData(4, 0, new[] { 0, 1 }, true)]
    [InlineData(4, 0, new[] { 0 }, false)]
    [InlineData(4, 0, new[] { 0, 1, 1 }, false)]
    [InlineData(5, 0, new[] { 0, 1 }, false)]
    [InlineData(2, 0, new[] { 1 }, false)]
    public void Half_of_all_clocks_confirm_a_time_only_if_they_outvote_another(int nodes, int ownHour, int[] peerHours, bool isConfirmed)
    {
        static LogTime AtHour(int hour) => new(1_700_000_000_000 + ((ulong)hour * 3_600_000));
        var judge = new ClockJudge(TimeSpan.Zero);
        foreach ((int index, int hour) in peerHours.Index())
        {
            judge.Measure(new NodeId((ulong)index + 2), AtHour(hour), askedAt: default, now: default);
        }

        judge.Read(now: default, AtHour(ownHour));

        Assert.Equal(isConfirmed, judge.IsConfirmed(now: default, nodes));
    }

    [Fact]
    public void Readings_stay_usable_while_no_message_arrives()
    {
        Hear(0, 0);
        _elapsedMs += Day * 1000L;

        Assert.Equal(0, Read(Day));
    }

    [Fact]
    public void A_jump_of_all_clocks_is_accepted_after_one_measurement()
    {
        Hear(0, 0);
        Assert.Equal(0, Read(-Day));
        Assert.True(_judge.NeedsMeasurementOf(new NodeId(1)));

        Measure(-Day, -Day);

        Assert.Equal(-Day, Read(-Day));
        Assert.False(_judge.NeedsMeasurementOf(new NodeId(1)));
    }

    [Fact]
    public void Delayed_messages_and_slow_answers_do_not_set_the_time_back()
    {
        Hear(0, 0);
        MonotonicTime askedAt = Now;
        _elapsedMs += 30_000;

        Hear(-30, -30);
        _judge.Measure(new NodeId(1), Clock(-30), askedAt, Now);
        _judge.Measure(new NodeId(2), Clock(-30), askedAt, Now);

        Assert.Equal(0, Read(0));
        Assert.True(_judge.NeedsMeasurementOf(new NodeId(1)));
    }

    [Theory]
    [InlineData(Day)]
    [InlineData(-Day)]
    public void A_single_node_distrusts_a_jump_for_a_while(int jump)
    {
        Read(0);
        Assert.Equal(0, Read(jump));
        Assert.False(_judge.IsConfirmed(Now, nodes: 1));

        _elapsedMs += 59_000;
        Assert.Equal(0, Read(jump));

        _elapsedMs += 1_000;
        Assert.Equal(jump, Read(jump));
        Assert.True(_judge.IsConfirmed(Now, nodes: 1));
    }

    [Fact]
    public void Only_fresh_measurements_of_most_nodes_confirm_the_time()
    {
        Hear(0, 0);
        Read(0);
        Assert.False(_judge.IsConfirmed(Now, nodes: 3));

        Measure(0);
        Assert.True(_judge.IsConfirmed(Now, nodes: 3));
        Assert.False(_judge.IsConfirmed(Now, nodes: 4));

        _elapsedMs += 4_000;
        Assert.False(_judge.IsConfirmed(Now, nodes: 3));
    }

    [Fact]
    public void A_clock_at_the_other_end_of_the_bound_confirms_the_time()
    {
        Measure(0, -4);
        Read(4);

        Assert.True(_judge.IsConfirmed(Now, nodes: 5));
    }

    [Fact]
    public void A_contradiction_outlasts_its_link_by_a_minute_even_where_jumps_are_believed_at_once()
    {
        var judge = new ClockJudge(jumpPatience: TimeSpan.Zero);
        judge.Measure(new NodeId(2), Clock(0), Now, Now);
        Assert.Equal(Clock(0), judge.Read(Now, Clock(Day)));

        judge.KeepOnly(_ => false);

        Assert.Equal(Clock(0), judge.Read(Now, Clock(Day)));
        _elapsedMs += 59_000;
        Assert.Equal(Clock(0), judge.Read(Now, Clock(Day)));
        _elapsedMs += 1000;
        Assert.Equal(Clock(Day), judge.Read(Now, Clock(Day)));
    }

    [Fact]
    public void A_peer_that_is_gone_has_no_vote()
    {
        Hear(0, 0, 0, Day);

        _judge.KeepOnly(peer => peer == new NodeId(4));

        Assert.Equal(Day, Read(Day));
    }

    [Theory]
    [InlineData(new[] { -30 }, false)]
    [InlineData(new[] { -30, -30 }, false)]
    [InlineData(new[] { -30, Day }, false)]
    [InlineData(new[] { 30 }, true)]
    [InlineData(new[] { 30, 30 }, true)]
    public void First_readings_prove_a_wrong_clock_only_if_no_delay_explains_them(int[] peers, bool isProven)
    {
        Hear(peers);
        Read(0);
        Assert.Equal(isProven, _judge.IsProvenWrong);

        Measure(peers);
        Read(0);
        Assert.True(_judge.IsProvenWrong);

        Measure(0, 0);
        Read(0);
        Assert.False(_judge.IsProvenWrong);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(-6, true)]
    public void A_slow_answer_proves_what_its_round_trip_cannot_explain(int error, bool isProven)
    {
        MonotonicTime askedAt = Now;
        LogTime reading = Clock(error);
        _elapsedMs += 8_000;

        _judge.Measure(new NodeId(1), reading, askedAt, Now);
        Read(0);

        Assert.Equal(isProven, _judge.IsProvenWrong);
    }

    [Fact]
    public void A_late_reading_of_a_peer_that_is_gone_is_no_jump_of_the_own_clock()
    {
        Hear(-30);
        Read(0);

        _judge.KeepOnly(_ => false);
        Read(0);
        Assert.False(_judge.IsProvenWrong);

        Read(Day);
        Assert.True(_judge.IsProvenWrong);
    }

    private LogTime Clock(int error) => new((ulong)(StartMs + _elapsedMs + (error * 1000L)));

    private long Read(int own) => ((long)_judge.Read(Now, Clock(own)).UnixMilliseconds - StartMs - _elapsedMs) / 1000;

    private void Hear(params int[] peers)
    {
        foreach ((int index, int error) in peers.Index())
        {
            _judge.Hear(new NodeId((ulong)index + 1), Clock(error), Now);
        }
    }

    private void Measure(params int[] peers)
    {
        foreach ((int index, int error) in peers.Index())
        {
            _judge.Measure(new NodeId((ulong)index + 1), Clock(error), askedAt: Now, Now);
        }
    }
}
