using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Moments;

/// <summary>Makes several reads of all shards show one moment. See docs/design/snapshot-reads.md.</summary>
internal interface IShardView
{
    /// <exception cref="EntityException"><see cref="EntityFailure.Cliff"/>: that moment is gone.</exception>
    Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(Scan scan, TimeLimit deadline, CancellationToken cancellation);
}
