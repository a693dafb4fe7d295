using ActorPhysics.Entities.Flows;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed class ThreadLimitTests
{
    private readonly ThreadLimit _limit;
    private int? _runnable;

    public ThreadLimitTests() => _limit = new ThreadLimit(processors: 2, () => _runnable ?? throw new IOException("Too many open files"));

    [Fact]
    public void Handlers_that_compute_get_no_more_threads() => Assert.Equal(8, PressFor(milliseconds: 10_000, runnable: 9, doEnd: true));

    [Fact]
    public void Handlers_that_spin_for_good_are_passed_slowly() => Assert.Equal(14, PressFor(milliseconds: 3000, runnable: 9));

    [Fact]
    public void Threads_that_cannot_be_counted_are_taken_for_busy() => Assert.Equal(14, PressFor(milliseconds: 3000, runnable: null));

    [Fact]
    public void Handlers_in_system_calls_double_the_threads_while_processors_are_free() => Assert.Equal(128, PressFor(milliseconds: 400, runnable: 2, doEnd: true));

    [Fact]
    public void Handlers_that_wait_get_threads_at_once_even_in_a_busy_process_and_give_them_back()
    {
        Assert.Equal(2048, PressFor(milliseconds: 20, runnable: 9, doWait: true));

        _limit.Relax(slow: 0);

        Assert.Equal(8, _limit.Value);
    }

    [Fact]
    public void Handlers_get_half_of_the_threads_that_the_system_grants()
    {
        var limit = new ThreadLimit(processors: 2, () => 1, systemLimit: 120);

        limit.Press(TimeSpan.Zero, waiting: 300, ended: 0);

        Assert.Equal(60, limit.Value);
    }

    [Fact]
    public void A_refusal_halves_the_threads_for_ten_minutes()
    {
        _limit.NoteRefusal(TimeSpan.Zero, threads: 90);

        Assert.Equal(45, PressFor(milliseconds: 599_000, runnable: 9, doWait: true));
        Assert.Equal(2048, PressFor(milliseconds: 601_000, runnable: 9, doWait: true));
    }

    [Fact]
    public void The_system_counts_the_thread_that_asks_as_runnable() => Assert.InRange(ThreadLimit.CountRunnableThreads(), 1, int.MaxValue);

    private int PressFor(int milliseconds, int? runnable, bool doEnd = false, bool doWait = false)
    {
        _runnable = runnable;
        for (int now = 0; now <= milliseconds; now += 2)
        {
            _limit.Press(TimeSpan.FromMilliseconds(now), doWait ? _limit.Value : 0, doEnd ? now / 100 : 0);
        }

        return _limit.Value;
    }
}
