using ActorPhysics.Actors.Ports;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Notes in the registry which replicas have begun, which tells a journal that was lost from one that never was. Used on the node's thread.</summary>
internal sealed class BirthRecorder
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
        BirthItem[] births = [.. _waiting.OrderBy(replica => replica.Replica).Select(replica => new BirthItem(replica))];
        node.RunBlocking(() => node.Registry.Write(births), fault =>
        {
            _waiting.ExceptWith(births.Select(birth => birth.Replica));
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
