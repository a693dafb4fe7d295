using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>
/// Keeps a starting node unready until it takes part in every shard that counts on it. On an empty disk only the config leader can tell it which those are.
/// Used on the loop.
/// </summary>
internal sealed class ExpectedShards(NodeCore node) : IExpectedShards
{
    // Null until the config leader has answered. It only shrinks, since a shard that is placed here later is no part of the start.
    private ImmutableArray<ExpectedShard>? _missing;
    private MonotonicTime _waitsUntil;

    public bool AreWanted => _missing is not { IsEmpty: true };

    public IEnumerable<NodeProblem> Problems =>
        _missing is { } missing ? missing.Where(shard => !TakesPartIn(shard.Group)).GroupBy(shard => shard.IsOnlyCopy, (isOnlyCopy, shards) => Describe([.. shards], isOnlyCopy))
        : node is { Reporter: not null, Options.Node.TakesReplicas: true } && IsWaiting && (IsRestoring || HasNoData)
            ? [new NodeProblem($"{node.Id} {Plight}, and has not heard from the config group which shards it should hold", BlocksReadiness: true)]
        : [];

    private bool IsRestoring => node.Options.Cluster.RestoreFrom is not null;

    /// <summary>An import takes as long as its data is large.</summary>
    private bool IsWaiting => node.Loop.Now < _waitsUntil || node.Importer.HasBegun;

    private bool HasNoData => !node.Replicas.All.Any(group => group is { IsResident: true, RetiredBecause: null }) && node.Registry.Causal.Count == 0;

    private string Plight => IsRestoring ? "starts from a backup" : "has no data";

    public void Start() => _waitsUntil = node.Loop.Now + node.Options.Node.FoundingTimeout;

    public void Learn(ImmutableArray<ExpectedShard> shards)
    {
        HashSet<GroupId>? before = _missing?.Select(shard => shard.Group).ToHashSet();
        _missing = [.. shards.Where(shard => before?.Contains(shard.Group) != false && !TakesPartIn(shard.Group))];
    }

    /// <summary>Also true if the replica's own <see cref="HostedGroup.Fitness"/> tells what is wrong with it.</summary>
    private bool TakesPartIn(GroupId group) => node.Replicas.Find(group) switch
    {
        null => node.Origins.TryFind(group, out GroupOrigin? origin) && node.Replicas.LeftOutOf(origin) is not null,
        { RetiredBecause: not null } => false,
        var hosted => hosted is { StoppedBecause: not null } or { IsResident: true, Actor.NeverBegan: false } or { HasJoined: true },
    };

    // A lost shard never comes back, and the node's other shards work. One in a backup is about to be imported.
    private NodeProblem Describe(ExpectedShard[] shards, bool isOnlyCopy)
    {
        string names = $"'{shards[0].Name}'{(shards.Length > 1 ? $" and {shards.Length - 1} more" : "")}";
        return isOnlyCopy && !(IsRestoring && IsWaiting)
            ? new NodeProblem($"{node.Id} does not run the only copy of {names}; if its disk is lost, restore a backup or delete the space", BlocksReadiness: false)
            : new NodeProblem($"{node.Id} has not joined {names} yet", BlocksReadiness: true);
    }
}
