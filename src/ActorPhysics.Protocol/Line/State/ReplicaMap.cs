using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Line.State;

/// <summary>
/// An array as a map from a group's few replicas. A node with many groups finds little of each in its CPU cache, and a tree would cost every message
/// several misses.
/// </summary>
internal static class ReplicaMap
{
    /// <returns><c>default</c> for a replica that has no value.</returns>
    public static TValue Get<TValue>((ReplicaId Key, TValue Value)[] map, ReplicaId replica)
        where TValue : struct => IndexOf(map, replica) is >= 0 and var index ? map[index].Value : default;

    public static void Set<TValue>(ref (ReplicaId Key, TValue Value)[] map, ReplicaId replica, TValue value)
    {
        if (IndexOf(map, replica) is >= 0 and var index)
        {
            map[index].Value = value;
        }
        else
        {
            map = [.. map, (replica, value)];
        }
    }

    private static int IndexOf<TValue>((ReplicaId Key, TValue Value)[] map, ReplicaId replica)
    {
        int index = map.Length - 1;
        while (index >= 0 && map[index].Key != replica)
        {
            index--;
        }

        return index;
    }
}
