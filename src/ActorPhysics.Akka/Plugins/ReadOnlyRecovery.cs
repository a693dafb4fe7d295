using ActorPhysics.Client.Streams;

namespace ActorPhysics.Akka.Plugins;

/// <summary>A recovery beside a live writer, which may save a snapshot meanwhile and delete the events that this recovery still needs.</summary>
internal sealed class ReadOnlyRecovery(string persistenceId)
{
    private long? _deletedAtStart;

    public string PersistenceId { get; } = persistenceId;

    public static NotSupportedException Refusal(string persistenceId) => new($"This actor has a read-only journal, so it cannot change the events or snapshots of '{persistenceId}'.");

    /// <summary>The first call starts the recovery.</summary>
    public async Task<StreamInfo> DescribeAsync(PluginConnection connection, CancellationToken cancellation)
    {
        StreamInfo info = await connection.CallAsync(streams => streams.DescribeAsync(PersistenceId, cancellation)).ConfigureAwait(false);
        _deletedAtStart ??= info.DeletedThrough;
        return info;
    }

    public void CheckNothingMissed(long next, StreamInfo now)
    {
        if (now.DeletedThrough > _deletedAtStart && now.DeletedThrough >= next)
        {
            throw new InvalidOperationException($"The writer of '{PersistenceId}' has deleted events that this read-only recovery had not read yet. Start the actor again.");
        }
    }
}
