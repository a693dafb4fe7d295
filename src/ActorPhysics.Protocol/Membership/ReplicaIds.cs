using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Membership;

/// <summary>
/// Chooses the ids of new replicas. An abandoned change leaves a replica behind that no configuration names, so the highest id in use is unknown. Each node
/// therefore has ids of its own: they end in the node's number, followed by the count of its digits. Node 3 has r31, r131 and so on, and node 13 has r132.
/// </summary>
internal static class ReplicaIds
{
    // The count must fit into one digit, so only the last nine digits of a node's number tell it apart.
    private const ulong NodeNumbers = 1_000_000_000;

    /// <summary>The lowest of the node's ids that is higher than <paramref name="above"/>.</summary>
    public static ReplicaId Next(NodeId node, ReplicaId above)
    {
        (ulong number, ulong digits, ulong stride) = (node.Value % NodeNumbers, 1, 100);
        while (number * 10 >= stride)
        {
            (digits, stride) = (digits + 1, stride * 10);
        }

        ulong id = (above.Value / stride * stride) + (number * 10) + digits;
        return new ReplicaId(id > above.Value ? id : id + stride);
    }
}
