using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Runs blocking work off the event loops, one job after another in the order given.</summary>
internal interface IBackgroundWorker
{
    /// <summary>Runs <see cref="IBackgroundJob.Run"/> elsewhere, then posts the job back to <paramref name="home"/>, also when it threw.</summary>
    void Start(IBackgroundJob job, IEventLoop home);

    /// <summary>
    /// Called by a long job between its parts, on the thread that runs it: leaves the processor and the disk to others for some time, unless a job comes that cannot wait.
    /// </summary>
    void Rest();
}

/// <summary>A piece of blocking work and what follows on the loop.</summary>
internal interface IBackgroundJob : ILoopWork
{
    /// <summary>Whether the job before it may rest meanwhile. Asked on any thread.</summary>
    bool CanWait => false;

    /// <summary>May block. What it throws is handed to <see cref="Failed"/> before the job goes back to its loop.</summary>
    void Run();

    void Failed(Exception fault);
}
