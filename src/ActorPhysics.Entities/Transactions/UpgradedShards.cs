using System.Collections.Concurrent;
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
    private readonly ConcurrentDictionary<GroupId, bool> _groups = [];

    public bool Own(ByteString key) => caller.FindGroup(key) is { } group && _groups.ContainsKey(group);

    public void OnLoaded(ByteString key, EntityRow row)
    {
        if (row.MachineVersion >= EntityVersions.Release07 && caller.FindGroup(key) is { } group)
        {
            _groups.TryAdd(group, true);
        }
    }
}
