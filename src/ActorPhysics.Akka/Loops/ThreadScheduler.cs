using ActorPhysics.Nodes.Loops;
using Akka.Actor;
using Akka.Actor.Scheduler;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace ActorPhysics.Akka.Loops;

/// <summary>
/// Named as <c>akka.scheduler.implementation</c>. Akka's own scheduler ticks on the thread pool, so the heartbeats of remoting and of the cluster
/// would stop when the application blocks that.
/// </summary>
internal sealed class ThreadScheduler(Config config, ILoggingAdapter log) : SchedulerBase(config, log), IDateTimeOffsetNowTimeProvider, IDisposable
{
    private readonly TimerThread _thread = new("akka scheduler", config.GetTimeSpan("akka.scheduler.tick-duration"));
    private readonly TimeSpan _began = TimerThread.Now;

    public override TimeSpan MonotonicClock => TimerThread.Now - _began;

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    /// <summary>What still waits runs once, as with Akka's scheduler. Dispatchers end their threads in that way.</summary>
    public void Dispose() => Array.ForEach(_thread.Stop(SchedulerConfig.GetTimeSpan("akka.scheduler.shutdown-timeout")), work => work.Run());

    protected override void InternalScheduleTellOnce(TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, Telling(receiver, message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(initialDelay, interval, Telling(receiver, message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action.Run, cancelable);

    /// <summary>
    /// As Akka's scheduler does, it marks a message for a local actor, which exempts it from <c>serialize-messages</c>.
    /// </summary>
    private static Action Telling(ICanTell receiver, object message, IActorRef sender)
    {
        object told = receiver is ActorRefWithCell ? ScheduledMessage.Of(message) : message;
        return () => receiver.Tell(told, sender);
    }

    private void Add(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        if (!_thread.TryAdd(new Scheduled(this, delay, interval, action, cancelable), delay))
        {
            throw new SchedulerException("The scheduler has stopped.");
        }
    }

    private record ScheduledMessage(object Message) : IScheduledTellMsg
    {
        public static ScheduledMessage Of(object message) =>
            message is INotInfluenceReceiveTimeout ? new QuietMessage(message) : new ScheduledMessage(message);
    }

    private sealed record QuietMessage(object Message) : ScheduledMessage(Message), INotInfluenceReceiveTimeout;

    /// <param name="interval">Zero for work that runs once.</param>
    private sealed class Scheduled(ThreadScheduler scheduler, TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable) : ITimedWork
    {
        private TimeSpan _addedAt = TimerThread.Now;
        private TimeSpan _delay = delay;

        public bool IsCancelled => cancelable?.IsCancellationRequested == true;

        public void Run()
        {
            try
            {
                action();
                if (interval > TimeSpan.Zero)
                {
                    Repeat();
                }
            }
            catch (SchedulerException)
            {
                // The system has stopped, and the work has tried to schedule more.
            }
            catch (Exception fault)
            {
                scheduler.Log.Error(fault, "Scheduled work has failed, and is not repeated");
            }
        }

        /// <summary>Keeps the rate, but does not make up for the runs that a pause of the process has cost.</summary>
        private void Repeat()
        {
            TimeSpan now = TimerThread.Now;
            TimeSpan waited = now - _addedAt;
            TimeSpan lateness = waited > _delay ? waited - _delay : TimeSpan.Zero;
            _addedAt = now;
            _delay = lateness < interval ? interval - lateness : TimeSpan.Zero;
            scheduler._thread.TryAdd(this, _delay);
        }
    }
}
