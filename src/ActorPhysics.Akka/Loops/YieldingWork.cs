using ActorPhysics.Actors.Platform;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Hosting.Loops;

namespace ActorPhysics.Akka.Loops;

/// <summary>
/// Lets the thread's other actors run before an actor continues long work. Akka runs 64 messages of one mailbox in a row, so a replica that applies a backlog
/// would keep all groups of its node from voting and acknowledging.
/// </summary>
internal sealed class YieldingWork(IEventLoop loop, ILoopWork work) : ILoopWork
{
    /// <summary>After a shorter iteration the actor keeps the thread, which is cheaper.</summary>
    public static readonly TimeSpan LongIteration = TimeSpan.FromMilliseconds(1);

    public static void Post(IEventLoop loop, ILoopWork work)
    {
        if (BootClock.Read().Since(loop.Now) < LongIteration || !new YieldingWork(loop, work).TryDefer())
        {
            loop.Post(work);
        }
    }

    public void RunOnLoop() => loop.Post(work);

    private bool TryDefer()
    {
        GroupLoop.Current?.PostAfterOutput(this);
        return GroupLoop.Current is not null || BlockingExecutor.TryRunWhenIdle(this);
    }
}
