using ActorPhysics.Akka.Leases;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Akka.Tests.Leases;

/// <summary>
/// Three contenders with one owner name, in virtual time. Their clocks have different origins and rates, their timeouts differ, and nothing happens on
/// schedule: requests and replies are delayed, and requests fail and take effect later.
/// </summary>
public sealed class LeaseClaimTests
{
    private const uint DriftPpm = 100_000;

    [Fact]
    public async Task Within_the_drift_bound_there_is_one_holder_at_a_time_and_tokens_rise()
    {
        World[] worlds = await RunAsync(new ClockDriftBound(DriftPpm));

        Assert.All(worlds, world => Assert.Null(world.Violation));
        Assert.InRange(worlds.Sum(world => world.Takeovers), 150, int.MaxValue);
    }

    [Fact]
    public async Task With_half_the_bound_two_hold_the_lease_at_once() =>
        Assert.Contains(await RunAsync(new ClockDriftBound(DriftPpm / 2)), world => world.Violation == "two holders");

    // Without xunit's synchronization context, continuations run inline and a seed is deterministic.
    private static Task<World[]> RunAsync(ClockDriftBound stated) => Task.Run(() => Enumerable.Range(1, 30).Select(seed => new World(seed).Run(stated)).ToArray());

    private sealed class World(int seed) : ILeaseStore
    {
        private readonly Random _random = new(seed);
        private readonly PriorityQueue<Action, long> _events = new();
        private LeaseRecord? _record;
        private long _nowMs;

        public string? Violation { get; private set; }

        public int Takeovers { get; private set; }

        public World Run(ClockDriftBound stated)
        {
            LeaseClaim[] claims = [NewClaim(stated, 900), NewClaim(stated, 1100), NewClaim(stated, _random.Next(900, 1101))];
            Task[] contenders = [.. claims.Select(ContendAsync)];
            (LeaseTerm? previous, long highest) = (null, 0);
            while (Violation is null && _events.TryDequeue(out Action? next, out _nowMs) && _nowMs < 120_000)
            {
                next();
                LeaseTerm[] held = [.. claims.Select(claim => claim.Held).OfType<LeaseTerm>()];
                Violation = held.Length > 1 ? "two holders" : held is [var term] && term != previous && term.Token <= highest ? "a token came back" : null;
                previous = held.FirstOrDefault();
                highest = previous?.Token ?? highest;
            }

            Assert.DoesNotContain(contenders, contender => contender.IsCompleted);
            return this;
        }

        public Task<LeaseRecord?> ReadAsync(CancellationToken cancellation) => SendAsync(() => _record);

        public Task<LeaseRecord?> CompareAndSetAsync(LeaseRecord? expected, LeaseRecord next, CancellationToken cancellation) => SendAsync(() =>
        {
            Takeovers += _record == expected && expected?.Holder is { } from && next.Holder is { } to && from != to ? 1 : 0;
            return _record = _record == expected ? next : _record;
        });

        private LeaseClaim NewClaim(ClockDriftBound stated, long microsecondsPerMs)
        {
            long origin = _random.Next();
            return new LeaseClaim(this, () => new MonotonicTime(origin + (_nowMs * microsecondsPerMs)), "owner", TimeSpan.FromSeconds(_random.Next(1, 3)), stated, grace: TimeSpan.Zero);
        }

        private async Task ContendAsync(LeaseClaim claim)
        {
            while (true)
            {
                var awake = new TaskCompletionSource();
                After(_random.Next(claim.Held is null ? 100 : 3000), awake.SetResult);
                await awake.Task;
                Task call = _random.Next(10) == 0 ? claim.ReleaseAsync(CancellationToken.None)
                    : claim.Held is null ? claim.AcquireAsync(CancellationToken.None)
                    : claim.RenewAsync(CancellationToken.None);
                await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Assert.Null(call.Exception);
            }
        }

        private Task<LeaseRecord?> SendAsync(Func<LeaseRecord?> apply)
        {
            var reply = new TaskCompletionSource<LeaseRecord?>();
            After(Delay(), () =>
            {
                LeaseRecord? result = apply();
                After(Delay(), () => reply.TrySetResult(result));
            });
            if (_random.Next(2) == 0)
            {
                After(50, () => reply.TrySetCanceled(CancellationToken.None));
            }

            return reply.Task;
        }

        private int Delay() => _random.Next(_random.Next(15) == 0 ? 3000 : 10);

        private void After(int ms, Action action) => _events.Enqueue(action, _nowMs + ms);
    }
}
