using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Notes in the registry which replicas have begun, which tells a journal that was lost from one that never was. Used on the node's thread.</summary>
/// <param name="store">Notes them elsewhere instead, and blocks.</param>
internal sealed class BirthRecorder(Action<JournalStreamId[]>? store = null)
{
    private readonly HashSet<JournalStreamId> _waiting = [];

    /// <summary>Callable from any thread.</summary>
    public static bool HasRun(NodeCore node, JournalStreamId replica) => node.Registry.Of(replica.Group).Birth?.Replica == replica;

    /// <summary>One write is under way at a time, and the next takes all that came meanwhile. After a failure the replica's next role repeats it.</summary>
    public void Record(NodeCore node, JournalStreamId replica)
    {
        if (!HasRun(node, replica) && _waiting.Add(replica) && _waiting.Count == 1)
        {
            Write(node);
        }
    }

    private void Write(NodeCore node)
    {
        JournalStreamId[] births = [.. _waiting.OrderBy(replica => (replica.Replica, replica.Group))];
        node.RunBlocking(store is null ? () => node.Registry.Write([.. births.Select(replica => new BirthItem(replica))]) : () => store(births), fault =>
        {
            _waiting.ExceptWith(births);
            if (fault is not null)
            {
                NodeLog.RunsNotNoted(node.Logger, births.Length, fault.Message);
            }

            if (_waiting.Count > 0)
            {
                Write(node);
            }
        });
    }
}
