namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// The next attempt of a batch whose handlers have collided with others. It first takes holds on all its entities, the
/// own one too, as a caller's transaction would. Used on the replica's loop. See docs/design/partitions.md.
/// </summary>
internal sealed class HeldRetry
{
    /// <param name="calls">How many the batch had. Later ones could bring entities that are not held.</param>
    public HeldRetry(Activation owner, BatchTransaction failed, int calls, Action onReady)
    {
        Calls = calls;
        Transaction = failed.Retry(owner.Shard.Runtime, out Task held);

        // Without its holds the batch runs all the same, and meets the cause itself.
        _ = held.ContinueWith(
            ended =>
            {
                _ = ended.Exception;
                owner.Shard.Post(() =>
                {
                    IsReady = true;
                    onReady();
                });
            },
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    public int Calls { get; }

    public BatchTransaction Transaction { get; }

    /// <summary>
    /// Until then the activation serves only loads, so that nobody who holds something waits for this batch.
    /// </summary>
    public bool IsReady { get; private set; }
}
