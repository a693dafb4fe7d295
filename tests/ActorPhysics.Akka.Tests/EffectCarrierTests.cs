using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Time;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Akka.Tests;

/// <summary>A faulty deliverer fails its own attempt.</summary>
public sealed class EffectCarrierTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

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
