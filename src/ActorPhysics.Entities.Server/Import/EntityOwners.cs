using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Finds the entities of a cluster that own anything, also those without a state.</summary>
internal static class EntityOwners
{
    public static async Task<List<EntityRow>> ReadAsync(
        EntityCaller caller, ByteString prefix, Func<EntityRow, bool> isWanted, CancellationToken cancellation)
    {
        List<EntityRow> found = [];
        for (ByteString? next = ByteString.Empty; next is not null;)
        {
            var scan =
                new Scan { Prefix = prefix, After = next, Limit = EntityRequests.MaxPageRows, ListsOwners = true };
            var shards = new EntityScan(caller, caller.Client.Options.RequestTimeout);
            (List<EntityRow> rows, next) =
                await shards.ReadAsync(scan, cancellation).ConfigureAwait(false);
            found.AddRange(rows.Where(isWanted));
        }

        return found;
    }
}
