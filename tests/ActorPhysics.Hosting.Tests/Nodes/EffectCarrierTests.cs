using System.Threading.Channels;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Time;
using ActorPhysics.Effects;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>A faulty deliverer fails its own attempt, and a slow one does not run beside itself.</summary>
public sealed class EffectCarrierTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan AttemptTime = TimeSpan.FromSeconds(30);

    private readonly ManualClock _clock = new();
    private readonly Channel<TaskCompletionSource<DeliveryResult>> _runs = Channel.CreateUnbounded<TaskCompletionSource<DeliveryResult>>();

    /// <summary>Its deliverer ignores the cancellation, and ends when the test says so.</summary>
    private EffectCarrier Slow => field ??=
        new EffectCarrier(new InlineLoop(), new EffectDeliverers().Add("bank", (_, _) => BeginRun()), new EffectDeliverers(), AttemptTime, _clock);

    [Fact]
    public async Task A_result_without_a_reason_gets_an_empty_one() =>
        Assert.Equal(DeliveryResult.Refused(""), await CarryAsync(static (_, _) => Task.FromResult(DeliveryResult.Refused(null!)), Patience));

    [Fact]
    public async Task A_deliverer_that_blocks_and_throws_when_it_is_cancelled_times_out()
    {
        var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource();

        DeliveryResult result = await CarryAsync(Deliver, TimeSpan.FromMilliseconds(200));
        await cancelled.Task.WaitAsync(Patience);
        released.SetResult();

        Assert.StartsWith("no answer within", result.Reason, StringComparison.Ordinal);

        Task<DeliveryResult> Deliver(EffectDelivery delivery, CancellationToken cancellation) => Task.FromResult(Block(cancellation));

        DeliveryResult Block(CancellationToken cancellation)
        {
            using CancellationTokenRegistration registration = cancellation.Register(() =>
            {
                cancelled.SetResult();
                throw new InvalidOperationException("a bug");
            });
            released.Task.Wait(CancellationToken.None);
            return DeliveryResult.Delivered;
        }
    }

    [Theory]
    [InlineData(DeliveryOutcome.Delivered)]
    [InlineData(DeliveryOutcome.Refused)]
    public async Task Later_attempts_wait_for_the_run_that_outlasted_the_first_and_take_its_result(DeliveryOutcome outcome)
    {
        TaskCompletionSource<DeliveryResult> run = await TimeOutFirstAttemptAsync();
        Task<DeliveryResult> second = await BeginAttemptAsync();
        _clock.Advance(AttemptTime);
        Assert.EndsWith("an earlier attempt still runs", (await second).Reason, StringComparison.Ordinal);

        // Its history shows when it waits for the run.
        var history = new AttemptHistory();
        Task<DeliveryResult> third = Attempt(history);
        await Eventually.HoldsAsync(() => Task.FromResult(history.HasUnsettled));
        run.SetResult(new DeliveryResult(outcome, "late"));

        // A refusal of a run that reported to another history is not certain.
        bool isSuccess = outcome == DeliveryOutcome.Delivered;
        Assert.Equal(new DeliveryResult(isSuccess ? outcome : DeliveryOutcome.Failed, "late"), await third);
        Assert.Equal(isSuccess, history.WasAccepted);
        Assert.Equal(0, _runs.Reader.Count);
    }

    [Fact]
    public async Task A_success_between_attempts_is_kept_for_the_next_one_only()
    {
        (await TimeOutFirstAttemptAsync()).SetResult(DeliveryResult.Delivered with { Status = 201 });

        Assert.Equal(201, (await Attempt()).Status);
        Assert.Equal(0, _runs.Reader.Count);
        _ = Attempt();
        await _runs.Reader.ReadAsync().AsTask().WaitAsync(Patience);
    }

    [Fact]
    public async Task After_a_late_failure_the_deliverer_runs_again()
    {
        (await TimeOutFirstAttemptAsync()).SetException(new InvalidOperationException("late"));

        // An attempt that comes just as the run ends still takes its failure.
        Task<TaskCompletionSource<DeliveryResult>> again = _runs.Reader.ReadAsync().AsTask().WaitAsync(Patience);
        await Task.WhenAny(again, Attempt());
        _ = Attempt();
        Assert.False((await again).Task.IsCompleted);
    }

    [Fact]
    public async Task The_time_out_of_a_delivery_goes_before_that_of_the_carrier()
    {
        Task<DeliveryResult> attempt = Attempt(timeout: TimeSpan.FromSeconds(2));
        await _runs.Reader.ReadAsync().AsTask().WaitAsync(Patience);
        _clock.Advance(TimeSpan.FromSeconds(2));

        Assert.Equal("no answer within 00:00:02", (await attempt).Reason);
    }

    private Task<DeliveryResult> BeginRun()
    {
        var run = new TaskCompletionSource<DeliveryResult>();
        _runs.Writer.TryWrite(run);
        return run.Task;
    }

    private async Task<TaskCompletionSource<DeliveryResult>> TimeOutFirstAttemptAsync()
    {
        Task<DeliveryResult> first = Attempt();
        TaskCompletionSource<DeliveryResult> run = await _runs.Reader.ReadAsync().AsTask().WaitAsync(Patience);
        _clock.Advance(AttemptTime);
        Assert.Equal(DeliveryOutcome.Failed, (await first).Outcome);
        return run;
    }

    private async Task<Task<DeliveryResult>> BeginAttemptAsync()
    {
        Task<DeliveryResult> attempt = Attempt();
        await Eventually.HoldsAsync(() => Task.FromResult(_clock.HasTimerIn(AttemptTime)));
        return attempt;
    }

    private Task<DeliveryResult> Attempt(AttemptHistory? history = null, TimeSpan? timeout = null)
    {
        var ended = new TaskCompletionSource<DeliveryResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        var effect = new OutboundEffect(default, "bank", "", default, default, null);
        Slow.Carry(new EffectDelivery(effect, 1, null!, null!) { History = history, Timeout = timeout }, ended.SetResult);
        return ended.Task.WaitAsync(Patience);
    }

    private static Task<DeliveryResult> CarryAsync(Func<EffectDelivery, CancellationToken, Task<DeliveryResult>> deliver, TimeSpan timeout)
    {
        var ended = new TaskCompletionSource<DeliveryResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        new EffectCarrier(new InlineLoop(), new EffectDeliverers().Add("bank", deliver), new EffectDeliverers(), timeout, TimeProvider.System)
            .Carry(new EffectDelivery(new OutboundEffect(default, "bank", "", default, default, null), 1, null!, null!), ended.SetResult);
        return ended.Task.WaitAsync(Patience);
    }

    private sealed class InlineLoop : IEventLoop
    {
        public MonotonicTime Now => default;

        public bool IsCurrent => true;

        public void Post(ILoopWork work) => work.RunOnLoop();

        public void Schedule(IRunnable runnable) => throw new NotSupportedException();

        public TimerHandle SetTimer(MonotonicTime due, ITimerTarget target, ulong tag) => throw new NotSupportedException();

        public bool CancelTimer(TimerHandle timer) => throw new NotSupportedException();
    }
}
