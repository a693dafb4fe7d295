using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>The shards whose replicas on this node serve its own callers' reads. Thread-safe. See docs/design/local-reads.md.</summary>
internal sealed class ShardReaders(NodeCore node, EntityRuntime runtime)
{
    private readonly ConcurrentDictionary<GroupId, ShardReader> _readers = [];
    private readonly Counter<long> _reads = node.Metrics.Meter.CreateCounter<long>(
        "actorphysics.entity.local.reads", "{read}", "Reads that were tried on this node's own replica.");

    /// <summary>For tests and the simulator: hears how each read on a follower ends, such as "FollowerCallServed".</summary>
    public Action<string>? Observer { get; set; }

    /// <summary>Null if the settings forbid local reads.</summary>
    public ILocalReader? For(EntityCaller caller) => node.Options.Entities.LocalReads ? new LocalReader(runtime, caller) : null;

    public ShardReader? Find(GroupId group) => _readers.GetValueOrDefault(group);

    /// <summary>A replica has applied something, or has a new role. A shard's only replica has no trip to save. On the node loop.</summary>
    public void Update(GroupId id)
    {
        HostedGroup? group = node.Replicas.Find(id);
        if (group?.Actor is not { KeepsState: true, Role: LineRole.Leader or LineRole.Follower, Ownership.Owned: not null } replica
            || replica.Configurations.Newest.Members.Length == 1)
        {
            _readers.TryRemove(id, out _);
            return;
        }

        if (Find(id) is not { } reader || reader.Replica != replica)
        {
            reader = new ShardReader(runtime, group, replica);
            _readers[id] = reader;
        }

        reader.Leads = replica.Role == LineRole.Leader;
    }

    public void Count(bool isCall, bool isOnFollower, bool isServed)
    {
        _reads.Add(1, new("kind", isCall ? "call" : "query"), new("outcome", isServed ? "served" : "forwarded"));
        if (isOnFollower)
        {
            Observer?.Invoke($"Follower{(isCall ? "Call" : "Query")}{(isServed ? "Served" : "Forwarded")}");
        }
    }
}
