using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// The shards whose loads have shown that no replica runs release 0.6.0, which refuses <see cref="Hold.Yields"/>.
/// Thread-safe.
/// </summary>
internal sealed class UpgradedShards(EntityCaller caller)
{
    private readonly HashSet<GroupId> _groups = [];

    public bool Own(ByteString key)
    {
        lock (caller.Client.GetCore().Gate)
        {
            return caller.Space.Route.Cache.Find(key.Span) is { } group && _groups.Contains(group);
        }
    }

    public void OnLoaded(ByteString key, EntityRow row)
    {
        lock (caller.Client.GetCore().Gate)
        {
            if (row.MachineVersion >= EntityVersions.Release07 && caller.Space.Route.Cache.Find(key.Span) is { } group)
            {
                _groups.Add(group);
            }
        }
    }
}
