namespace ActorPhysics.Nodes.Replicas;

/// <summary>Work for the background worker, and what follows it on the loop.</summary>
/// <param name="then">Gets the exception that <paramref name="work"/> threw, or null.</param>
internal sealed class BlockingJob(Action work, Action<Exception?> then) : IBackgroundJob
{
    private Exception? _fault;

    public void Run() => work();

    public void Failed(Exception fault) => _fault = fault;

    public void RunOnLoop() => then(_fault);
}
