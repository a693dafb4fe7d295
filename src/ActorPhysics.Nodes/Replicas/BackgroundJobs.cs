using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas;

internal static class BackgroundJobs
{
    /// <summary>Runs the job on this thread, and posts it to its loop even if it throws.</summary>
    public static void RunAndPost(this IBackgroundJob job, IEventLoop home)
    {
        try
        {
            job.Run();
        }
        catch (Exception fault)
        {
            job.Failed(fault);
        }

        home.Post(job);
    }
}
