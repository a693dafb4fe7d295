using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <summary>The consumers and projections that have run and were not retired. Each is an internal entity. See docs/design/events.md.</summary>
internal sealed class ConsumerRoster(EntityCaller caller)
{
    private const string KeyPrefix = "$roster/";

    /// <summary>Lists those of one shard.</summary>
    public static Scan Scan => new() { Prefix = ByteString.CopyFromUtf8(KeyPrefix), Limit = EntityRequests.MaxPageRows, PassesLocks = true };

    private TimeSpan Timeout => caller.Client.Options.RequestTimeout;

    public static IEnumerable<ConsumerId> IdsOf(IEnumerable<EntityRow> rows) =>
        from row in rows
        let parts = row.Key.ToStringUtf8().Split('/', 4)
        where parts.Length == 4
        select new ConsumerId(parts[2], parts[3], IsProjection: parts[1] == "projection");

    public async Task<ConsumerId[]> ListAsync(CancellationToken cancellation)
    {
        (List<EntityRow> rows, _) =
            await new EntityScan(caller, Timeout).ReadAsync(Scan, cancellation).ConfigureAwait(false);
        return [.. IdsOf(rows)];
    }

    public Task AddAsync(ConsumerId id) => ChangeAsync(id, new Outcome { State = ByteString.CopyFromUtf8("{}") }, CancellationToken.None);

    public Task RemoveAsync(ConsumerId id, CancellationToken cancellation) => ChangeAsync(id, new Outcome { Deleted = true }, cancellation);

    /// <summary>A conflict means that another process has made the same change.</summary>
    private async Task ChangeAsync(ConsumerId id, Outcome outcome, CancellationToken cancellation)
    {
        var key = ByteString.CopyFromUtf8($"{KeyPrefix}{id.Kind}/{id.Type}/{id.Name}");
        EntityRow row = await caller.LoadAsync(key, Timeout, cancellation).ConfigureAwait(false);
        if (row.State != outcome.State)
        {
            var commit = new Commit { ExpectedVersion = row.Version, Version = caller.Runtime.NextId() | 1, Outcomes = { outcome } };
            await caller.AskShardAsync(new EntityRequest { Key = key, Commit = commit }, Timeout, cancellation).ConfigureAwait(false);
        }
    }
}
