using ActorPhysics.Akka.Leases;
using ActorPhysics.Core.Time;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;

namespace ActorPhysics.Akka.Tests.Leases;

/// <summary>The contract of <see cref="Lease"/>, on a clock that only the test moves.</summary>
public sealed class PhysicsLeaseTests : ILeaseStore
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly SemaphoreSlim _writes = new(0);
    private readonly TaskCompletionSource _hanging = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile LeaseRecord? _record;
    private volatile bool _hangs;
    private volatile int _seconds;

    // False fails the read.
    private Func<bool> _beforeRead = () => true;

    [Fact]
    public async Task The_lease_ends_by_the_clock_though_no_timer_has_fired()
    {
        (PhysicsLease holder, PhysicsLease rival) = (NewLease(), NewLease());
        Assert.True(await holder.Acquire());
        Assert.True(await holder.Acquire());
        Assert.False(await rival.Release());

        _seconds = 9_999;
        Assert.Equal((true, 1, false), (holder.CheckLease(), holder.FencingToken, await rival.Acquire()));
        _seconds = 10_000;
        Assert.Equal((false, null, false), (holder.CheckLease(), holder.FencingToken, await rival.Acquire()));
        _seconds = 10_001;
        Assert.Equal((true, 2), (await rival.Acquire(), rival.FencingToken));
    }

    [Fact]
    public async Task Heartbeats_keep_the_lease_and_its_loss_is_reported_while_one_hangs()
    {
        PhysicsLease lease = NewLease(intervalMs: 5);
        var lost = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        Assert.True(await lease.Acquire(lost.SetResult));

        // One heartbeat may have read the clock before it moved; the third shows that the second has ended.
        _seconds = 9_000;
        for (int left = _writes.CurrentCount + 3; left > 0; left--)
        {
            Assert.True(await _writes.WaitAsync(Patience));
        }

        (_hangs, _seconds) = (true, 18_000);
        Assert.Equal((1, false), (lease.FencingToken, lost.Task.IsCompleted));
        await _hanging.Task.WaitAsync(Patience);
        _seconds = 19_000;
        Assert.IsType<LeaseException>(await lost.Task.WaitAsync(Patience));
    }

    [Fact]
    public async Task A_release_undoes_an_acquisition_that_is_under_way()
    {
        PhysicsLease lease = NewLease();
        Assert.All(await Task.WhenAll(lease.Acquire(), lease.Release()), Assert.True);
        Assert.False(lease.CheckLease());
        Assert.True(await NewLease().Acquire());
    }

    [Fact]
    public async Task An_uncertain_acquisition_fails()
    {
        _hangs = true;
        await Assert.ThrowsAsync<LeaseTimeoutException>(() => NewLease(timeoutMs: 5).Acquire());
    }

    [Theory]
    [InlineData("dead", true, 11)]
    [InlineData("dead, and its group elects a leader", true, 13)]
    [InlineData("alive on the other side", false, 2)]
    [InlineData("alive on this side, and releases", true, 15)]
    [InlineData("alive on this side", false, 21)]
    public async Task The_resolver_asks_once_and_is_refused_only_for_a_holder_that_lives(string holder, bool isAcquired, int reads)
    {
        _record = new LeaseRecord("holder", Guid.NewGuid(), 1, TimeSpan.FromSeconds(9_500), Guid.NewGuid());
        _beforeRead = () =>
        {
            _seconds += 1_000;
            _record = holder.StartsWith("alive", StringComparison.Ordinal) ? _record with { Write = Guid.NewGuid() } : _record;
            _record = holder.EndsWith("releases", StringComparison.Ordinal) && _seconds == 15_000 ? _record with { Holder = null } : _record;
            return !holder.EndsWith("leader", StringComparison.Ordinal) || _seconds > 2_000;
        };

        Assert.Equal(isAcquired, await NewLease(resolver: NewResolver(isAlly: holder.Contains("this side", StringComparison.Ordinal))).Acquire());
        Assert.Equal(reads * 1_000, _seconds);
    }

    [Fact]
    public async Task The_resolver_of_a_side_without_the_quorum_is_not_kept_waiting()
    {
        _beforeRead = () => (_seconds += 1_000) < 0;

        await Assert.ThrowsAsync<LeaseTimeoutException>(() => NewLease(resolver: NewResolver(isAlly: false)).Acquire());

        Assert.Equal(3_000, _seconds);
    }

    [Fact]
    public async Task An_attempt_that_hangs_ends_with_the_patience_of_the_resolver()
    {
        (_hangs, _beforeRead) = (true, () => ++_seconds > 0);
        var resolver = new ResolverAcquisition(
            () => MonotonicTime.FromMilliseconds(_seconds * 1000L), TimeSpan.Zero, outagePatience: TimeSpan.FromMilliseconds(5), allyPatience: TimeSpan.Zero, _ => false);

        await Assert.ThrowsAsync<LeaseTimeoutException>(() => NewLease(resolver: resolver).Acquire().WaitAsync(Patience));
    }

    Task<LeaseRecord?> ILeaseStore.ReadAsync(CancellationToken cancellation) => _beforeRead() ? Task.FromResult(_record) : throw new OperationCanceledException();

    async Task<LeaseRecord?> ILeaseStore.CompareAndSetAsync(LeaseRecord? expected, LeaseRecord next, CancellationToken cancellation)
    {
        if (_hangs)
        {
            _hanging.TrySetResult();
            await Task.Delay(Timeout.Infinite, cancellation);
        }

        _writes.Release();
        return _record = _record == expected ? next : _record;
    }

    private ResolverAcquisition NewResolver(bool isAlly) => new(
        () => MonotonicTime.FromMilliseconds(_seconds * 1000L), TimeSpan.Zero, outagePatience: TimeSpan.FromSeconds(3_000), allyPatience: TimeSpan.FromSeconds(21_000), _ => isAlly);

    private PhysicsLease NewLease(int intervalMs = 3_600_000, int timeoutMs = 3_600_000, ResolverAcquisition? resolver = null)
    {
        var times = new TimeoutSettings(TimeSpan.FromMilliseconds(intervalMs), TimeSpan.FromSeconds(10_000), TimeSpan.FromMilliseconds(timeoutMs));
        var claim = new LeaseClaim(this, () => MonotonicTime.FromMilliseconds(_seconds * 1000L), "owner", times.HeartbeatTimeout, drift: default, grace: default);
        return new PhysicsLease(new LeaseSettings("lease", "owner", times, Config.Empty), claim, NoLogger.Instance, resolver);
    }
}
