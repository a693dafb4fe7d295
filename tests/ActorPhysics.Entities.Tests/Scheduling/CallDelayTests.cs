using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Outbox;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class CallDelayTests
{
    private const ulong MinuteMs = 60_000;

    private readonly TestShard _shard = new()
    {
        Policy = new() { MostInFlight = 1, Timeout = TimeSpan.FromMinutes(10), WantsLoggedAttempts = false },
    };

    public CallDelayTests() => _shard.Commit("chat/a", Sending(Call("model", "First"), Call("model", "Second")));

    private ulong MinutesLate => (_shard.Now - _shard.Calls.FindDelay(_shard.Queue("model"))?.UnixMilliseconds ?? 0) / MinuteMs;

    [Fact]
    public void Neither_a_running_call_nor_the_one_behind_it_is_late()
    {
        Attempt first = Assert.Single(_shard.Plan());
        _shard.Wait(9 * MinuteMs);
        Assert.Equal(0ul, MinutesLate);

        _shard.End(first, AttemptResult.Done());
        _shard.Plan(afterStep: () => Assert.Equal(0ul, MinutesLate));
        _shard.Wait(9 * MinuteMs);

        Assert.Equal(0ul, MinutesLate);
        ListedAttempt listed = Assert.Single(_shard.Calls.ListRunning("chat/a", most: 10));
        Assert.Equal(("Second", 1u, 9 * MinuteMs), (listed.Request, listed.Attempt, listed.AgeMs));
        Assert.Empty(_shard.Calls.ListRunning("chat/b", most: 10));
    }

    [Theory]
    [InlineData(1, 5, 0)]
    [InlineData(3, 0, 0)]
    [InlineData(1, 10, 15)]
    [InlineData(2, 2, 9)]
    public void A_running_call_is_late_if_its_earlier_attempts_kept_failing(int failures, ulong minutesEach, ulong minutesLate)
    {
        for (int i = 0; i < failures; i++)
        {
            Attempt attempt = Assert.Single(_shard.Plan());
            _shard.Wait(minutesEach * MinuteMs);
            _shard.End(attempt, AttemptResult.Failed("no answer"));
            _shard.Plan();
            _shard.Wait(1000);
        }

        Assert.Single(_shard.Plan());
        _shard.Wait(5 * MinuteMs);

        Assert.Equal(minutesLate, MinutesLate);
    }

    [Fact]
    public void A_call_that_lacks_a_slot_is_late()
    {
        _shard.Plan();
        _shard.Wait(5 * MinuteMs);
        _shard.Commit("chat/b", Sending(Call("model")));
        _shard.Wait(2 * MinuteMs);

        Assert.Empty(_shard.Plan());
        Assert.Equal(2ul, MinutesLate);
    }

    [Fact]
    public void A_call_that_outlasts_its_timeout_is_late()
    {
        _shard.Plan();
        _shard.Wait(13 * MinuteMs);

        Assert.Equal(3ul, MinutesLate);
    }
}
