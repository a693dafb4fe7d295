using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Tells whether a backup is of a cluster, by the lineage of one of its shards. A cluster that is founded again has the same name and incarnations,
/// but other lineages.
/// </summary>
internal static class ClusterMarks
{
    /// <summary>0 if the backup does not say. A session knows only the lower half of a lineage.</summary>
    public static ulong Of(BackupManifest backup) =>
        (backup.Groups.FirstOrDefault(static each => each.LastErasure != 0)?.Lineage ?? 0) & uint.MaxValue;

    /// <summary>The marks that the cluster's own backups may have. A node names a group's lineage in its answers to a causal session.</summary>
    /// <exception cref="RequestException">A shard did not answer.</exception>
    public static async Task<HashSet<ulong>> ReadAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        var session = new CausalSession();
        var space = new SpaceClient(client.WithSession(session), EntityEnvelope.Name) { ScansWaitOutOverload = true };
        byte[] query = EntityRequests.Encode(new EntityRequest { Feed = new StreamRequest { ReadClock = true } });
        await space.ReadShardsAsync(KeyRange.All, query, ReadLevel.Strong, client.Options.RequestTimeout, cancellation)
            .ConfigureAwait(false);
        return [.. session.Token.Frontiers.Select(static each => (ulong)each.Lineage)];
    }
}
