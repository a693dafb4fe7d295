using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;

namespace ActorPhysics.Hosting.Tests.Loops;

public sealed class NodeLoopTests : IDisposable
{
    private readonly EventLoop _sockets = new(new EventLoopOptions(), new RecordingLogger());
    private readonly NodeLoop _node;

    public NodeLoopTests()
    {
        _node = new NodeLoop(_sockets, "test", groupLoops: 3);
        _node.Start();
        _sockets.Start();
    }

    private GroupLoop First => _node.GroupLoops[0];

    public void Dispose()
    {
        _sockets.Dispose();
        _node.Stop();
    }

    [Fact]
    public async Task Group_loops_run_at_the_same_time()
    {
        using var meeting = new Barrier(_node.GroupLoops.Count);

        Assert.DoesNotContain(false, await Task.WhenAll(_node.GroupLoops.Select(loop => OnAsync(loop, () => meeting.SignalAndWait(Deadline.Long)))));
    }

    [Fact]
    public async Task A_busy_node_and_a_busy_group_loop_alternate_and_never_overlap()
    {
        const int Pauses = 50;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int running = 0, overlaps = 0, turns = 0;
        List<int> turnsAtPause = [];
        var turn = new Work(self =>
        {
            Occupy();
            turns++;
            First.Post(self);
        });

        _node.Post(new Work(self =>
        {
            Occupy();
            turnsAtPause.Add(turns);
            if (turnsAtPause.Count == 1)
            {
                First.Schedule(turn);
            }

            _node.Post(turnsAtPause.Count < Pauses ? self : new Work(_ => done.SetResult()));
        }));
        await done.Task.Within();

        Assert.Equal((0, Pauses), (overlaps, turnsAtPause.Distinct().Count()));

        void Occupy()
        {
            Interlocked.Add(ref overlaps, Interlocked.Increment(ref running) - 1);
            Thread.Yield();
            Interlocked.Decrement(ref running);
        }
    }

    [Fact]
    public async Task A_pause_first_delivers_what_is_queued_in_both_directions()
    {
        List<byte> echoed = [];

        byte[] seen = await _sockets.InvokeAsync(() =>
        {
            First.Send(Echo, [1, 2]);
            First.Send(Echo, [3]);
            _node.Defer(new Work(_ => echoed.Add(4)));
            _node.Pause();
            return echoed.ToArray();
        }).Within();

        Assert.Equal([1, 2, 3, 4], seen);

        void Echo(ReadOnlySpan<byte> bytes) => First.Output.Add(copy => echoed.AddRange(copy), bytes);
    }

    [Fact]
    public async Task A_timer_that_is_set_during_a_pause_fires_before_a_later_one()
    {
        var fired = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await OnAsync(First, () => First.SetTimer(First.Now + TimeSpan.FromHours(1), new Work(_ => fired.SetResult("late")), tag: 0));

        await OnAsync(_node, () => First.SetTimer(First.Now, new Work(_ => fired.SetResult("early")), tag: 0));

        Assert.Equal("early", await fired.Task.Within());
    }

    [Fact]
    public async Task A_timer_that_its_own_pause_cancels_does_not_fire()
    {
        bool hasFired = false;
        var cancelled = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);

        await _sockets.InvokeAsync(() =>
        {
            TimerHandle timer = _node.SetTimer(_node.Now, new Work(_ => hasFired = true), tag: 0);
            _node.Defer(new Work(_ => cancelled.SetResult(_node.CancelTimer(timer))));
        }).Within();

        Assert.True(await cancelled.Task.Within());
        Assert.False(await OnAsync(_node, () => hasFired));
    }

    [Fact]
    public async Task A_loop_refuses_a_thread_that_does_not_own_it()
    {
        var nothing = new Work(_ => { });

        await Assert.ThrowsAsync<InvalidOperationException>(() => _sockets.InvokeAsync(() => First.Schedule(nothing)).Within());
        await Assert.ThrowsAsync<InvalidOperationException>(() => OnAsync(_node.GroupLoops[1], () => First.SetTimer(default, nothing, tag: 0)));
        await Assert.ThrowsAsync<InvalidOperationException>(() => OnAsync(First, () => _node.SetTimer(default, nothing, tag: 0)));
    }

    [Fact]
    public void Groups_are_spread_evenly_and_so_is_every_third()
    {
        GroupLoop[] assigned = [.. Enumerable.Range(1000, 255).Select(id => _node.Assign(new GroupId((ulong)id)))];

        Assert.All(_node.GroupLoops, loop => Assert.Equal(85, loop.Groups.Count));
        Assert.All(_node.GroupLoops, loop => Assert.InRange(assigned.Where((each, i) => i % 3 == 0 && each == loop).Count(), 24, 33));
    }

    private static Task<T> OnAsync<T>(IEventLoop loop, Func<T> work)
    {
        var call = new LoopInvocation<T>(work);
        loop.Post(call);
        return call.Task.Within();
    }

    private sealed class Work(Action<Work> run) : ILoopWork, IRunnable, ITimerTarget
    {
        public void RunOnLoop() => run(this);

        public void Run() => run(this);

        public void TimerFired(TimerHandle timer, ulong tag) => run(this);
    }
}
