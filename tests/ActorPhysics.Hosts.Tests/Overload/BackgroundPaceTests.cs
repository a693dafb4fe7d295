using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes.Capacity;

namespace ActorPhysics.Hosts.Tests.Overload;

public sealed class BackgroundPaceTests
{
    private readonly ClientPressure _pressure = new();

    [Fact]
    public void Background_work_yields_for_as_long_as_a_client_waits()
    {
        Assert.Equal(Pressure.None, _pressure.At(At(1000)));
        _pressure.OnCall(At(1000));
        Assert.Equal(Pressure.Calling, _pressure.At(At(1050)));
        Assert.Equal(Pressure.Waiting, _pressure.At(At(5000)));

        _pressure.OnAnswer(TimeSpan.FromSeconds(4), At(5000));
        Assert.Equal(Pressure.Waiting, _pressure.At(At(6000)));
        Assert.Equal(Pressure.None, _pressure.At(At(8000)));
    }

    [Fact]
    public void One_slow_call_among_quick_ones_is_no_queue()
    {
        _pressure.OnCall(At(1000));
        _pressure.OnCall(At(1990));
        _pressure.OnAnswer(TimeSpan.FromMilliseconds(5), At(1995));
        _pressure.OnAnswer(TimeSpan.FromSeconds(1), At(2000));

        Assert.Equal(Pressure.Calling, _pressure.At(At(2010)));
    }

    [Fact]
    public void All_background_work_keeps_a_share() => Assert.All(Enum.GetValues<Pressure>(), pressure =>
    {
        Assert.Equal((1, 1), (pressure.SlotsOfTimers(1), pressure.SlotsOfMessages(1)));
        Assert.InRange(pressure.RestAfterRewrite(TimeSpan.FromHours(1)).TotalSeconds, 0, 1);
        Assert.InRange(pressure.RestAfterCopy(TimeSpan.FromHours(1)).TotalSeconds, 0, 1);
    });

    [Fact]
    public void An_import_rests_only_while_the_nodes_ask_for_it()
    {
        var clock = new ManualClock();
        var pace = new ImportPace(clock);
        pace.OnReply(restFactor: 0);
        Assert.False(pace.IsFull(lines: 100, bytes: 0));

        pace.OnReply(restFactor: 4);
        pace.OnLineBegun();
        clock.Advance(TimeSpan.FromMilliseconds(30));
        Assert.True(pace.IsFull(lines: 100, bytes: 0));
        Assert.Equal(TimeSpan.FromMilliseconds(120), pace.EndWave());

        clock.Advance(TimeSpan.FromSeconds(3));
        Assert.False(pace.Yields);
    }

    private static MonotonicTime At(long milliseconds) => MonotonicTime.FromMilliseconds(milliseconds);
}
