using System.Collections.Immutable;
using ActorPhysics.Nodes.Replicas.Codecs;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>Hears, in the answers to a node's reports, which shards have a member on that node.</summary>
internal interface IExpectedShards
{
    /// <summary>Whether the next report asks for them.</summary>
    bool AreWanted { get; }

    void Learn(ImmutableArray<ExpectedShard> shards);
}
