using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>Walks a unique index in all shards, and finds the entities that share a value. A page that fails can be read again.</summary>
internal sealed class DuplicateSearch(EntityCaller caller, EntityType type, OrderedIndex index)
{
    private const int PageRows = 256;
    private const int MaxExamples = 100;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private QueryPlan? _rest = QueryPlan.OfAll(index);
    private (byte[] Value, ByteString Entity) _previous = ([], ByteString.Empty);
    private bool _hasBegun;

    public bool HasEnded => _rest is null;

    /// <summary>How many entities have the value of an earlier one.</summary>
    public long Count { get; private set; }

    public List<(string Id, string OtherId)> Examples { get; } = [];

    public async Task ReadPageAsync()
    {
        if (!_hasBegun && await AreManyOutdatedAsync().ConfigureAwait(false))
        {
            // The node that rewrites the last of them searches too.
            _rest = null;
            return;
        }

        _hasBegun = true;
        (List<EntityRow> rows, ByteString? next) = await NewSearch().ReadAsync(_rest!, PageRows, CancellationToken.None).ConfigureAwait(false);
        foreach (EntityRow row in rows)
        {
            ByteString state = index.InOwnForm(type, type.IdOf(row.Key), row.State);
            if (UniqueValues.ValueIn(index.StoredName, state) is { } value)
            {
                if (value.AsSpan().SequenceEqual(_previous.Value) && await StillHasAsync(_previous.Entity, value).ConfigureAwait(false))
                {
                    Note(_previous.Entity, row.Key);
                }

                _previous = (value, row.Key);
            }

            _rest = _rest!.After(row.Position);
        }

        _rest = next is null ? null : _rest!.After(next);
    }

    /// <summary>The sweep reports the states that cannot be read.</summary>
    private OrderedSearch NewSearch() => new(caller, type, Timeout, static (_, _, _) => null);

    private async Task<bool> AreManyOutdatedAsync()
    {
        var scan = new Scan { Prefix = type.Prefix, Index = index.StoredName, Range = _rest!.Range, Limit = 1 };
        EntityScan shards = NewSearch().Shards;
        await shards.ReadShardsAsync(scan, CancellationToken.None).ConfigureAwait(false);
        long outdated = shards.LastPages.SelectMany(each => each.Page.Stamps).Where(row => !index.Trusts(row)).Sum(row => row.States);
        return outdated > EntityRequests.MaxPageRows;
    }

    /// <summary>A value may have moved to another entity between the reads of two shards.</summary>
    private async Task<bool> StillHasAsync(ByteString entity, byte[] value)
    {
        EntityRow row = await caller.LoadAsync(entity, Timeout, CancellationToken.None).ConfigureAwait(false);
        return UniqueValues.Has(index.StoredName, index.InOwnForm(type, type.IdOf(entity), row.State), value);
    }

    private void Note(ByteString entity, ByteString other)
    {
        Count++;
        if (Examples.Count < MaxExamples)
        {
            Examples.Add((type.IdOf(entity), type.IdOf(other)));
        }
    }
}
