namespace ActorPhysics.Hosting.Storage;

/// <summary>
/// Hears when a node waits for its disk. It is for trying out how a cluster bears a slow one: the disk is as slow as the listener takes its time.
/// </summary>
public interface IDiskListener
{
    /// <summary>What a file has been given is about to be made durable, on the thread that waits for it. Not called for a journal in SQLite.</summary>
    void Syncing();
}
