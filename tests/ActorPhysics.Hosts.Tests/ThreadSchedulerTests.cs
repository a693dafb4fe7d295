using System.Collections.Concurrent;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Event;
using Akka.Routing;

namespace ActorPhysics.Hosts.Tests;

public sealed class ThreadSchedulerTests : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(1);

    private readonly ThreadScheduler _scheduler = new("akka.scheduler { tick-duration = 10ms, shutdown-timeout = 60s }", NoLogger.Instance);
    private readonly ConcurrentQueue<string> _ran = [];

    private IAdvancedScheduler Actions => _scheduler;

    public void Dispose() => _scheduler.Dispose();

    [Fact]
    public async Task Work_is_repeated_unless_it_has_failed_or_was_cancelled()
    {
        using var cancelled = new Cancelable(Actions);
        Actions.ScheduleOnce(TimeSpan.MaxValue, () => _ran.Enqueue("never"));
        Actions.ScheduleRepeatedly(Soon, Soon, Note("fails") + (() => throw new InvalidOperationException()));
        Actions.ScheduleRepeatedly(Soon, Soon, Note("cancels") + cancelled.Cancel, cancelled);
        Actions.ScheduleRepeatedly(Soon, Soon, Note("goes on"));

        await Eventually.HoldsAsync(() => Task.FromResult(_ran.Count >= 5));

        Assert.Equal(["fails", "cancels", "goes on", "goes on", "goes on"], _ran.Take(5));
    }

    [Theory]
    [InlineData(typeof(HashedWheelTimerScheduler))]
    [InlineData(typeof(ThreadScheduler))]
    public async Task A_scheduled_message_is_exempt_from_the_check_of_serialization(Type scheduler)
    {
        using var system = ActorSystem.Create("checked", $"""
            akka.actor.serialize-messages = on
            akka.scheduler.implementation = "{scheduler.AssemblyQualifiedName}"
            """);
        IActorRef runner = system.ActorOf(Props.Create<Runner>());
        IActorRef pool = system.ActorOf(Props.Create<Runner>().WithRouter(new RoundRobinPool(2)));

        system.Scheduler.ScheduleTellOnce(Soon, runner, Note("once"), ActorRefs.NoSender);
        system.Scheduler.ScheduleTellRepeatedly(Soon, Soon, runner, Note("repeatedly"), ActorRefs.NoSender);
        system.Scheduler.ScheduleTellOnce(Soon, pool, new Broadcast(PoisonPill.Instance), ActorRefs.NoSender);

        await Eventually.HoldsAsync(() => Task.FromResult(_ran.Distinct().Count() == 2));
        Assert.True(await pool.WatchAsync().WaitAsync(Eventually.Patience));
    }

    [Fact]
    public void A_stop_runs_what_still_waits_and_takes_no_more()
    {
        Actions.ScheduleOnce(TimeSpan.FromDays(1), Note("waits"));
        for (int i = 0; i < 1000; i++)
        {
            Actions.ScheduleOnceCancelable(TimeSpan.FromDays(2), Note("cancelled")).Cancel();
        }

        _scheduler.Dispose();

        Assert.Equal(["waits"], _ran);
        Assert.Throws<SchedulerException>(() => Actions.ScheduleOnce(Soon, Note("late")));
    }

    private Action Note(string name) => () => _ran.Enqueue(name);

    private sealed class Runner : UntypedActor
    {
        protected override void OnReceive(object message) => ((Action)message)();
    }
}
