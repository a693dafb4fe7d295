using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;

namespace ActorPhysics.Akka.Loops;

/// <summary>
/// Lets the thread's round end before an actor continues, so that its messages leave and its log is written meanwhile. Akka runs 64 messages of one
/// mailbox in a row, so a replica that applies a backlog would also keep all groups of its node from voting and acknowledging.
/// </summary>
internal sealed class YieldingWork(IEventLoop loop, ILoopWork work) : ILoopWork
{
    public static void Post(IEventLoop loop, ILoopWork work)
    {
        if (!new YieldingWork(loop, work).TryDefer())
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
