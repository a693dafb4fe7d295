using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>The collections of one entity, from one stored version on. Immutable, except that it remembers a failed read.</summary>
internal sealed class EntityItems
{
    private readonly ImmutableDictionary<string, CollectionView> _views;
    private readonly Source? _source;

    private EntityItems(ImmutableDictionary<string, CollectionView> views, Source? source)
    {
        _views = views;
        _source = source;
    }

    public static EntityItems None { get; } = new(ImmutableDictionary.Create<string, CollectionView>(StringComparer.Ordinal), source: null);

    /// <summary>Whether a handler has changed any since that version.</summary>
    public bool HasEdits { get; private init; }

    /// <summary>A handler may have caught the failure, so nothing that ran on these items counts any more.</summary>
    public bool HasFailedRead => _source?.Fault is not null;

    public Exception? ReadFault => _source?.Fault?.SourceException;

    /// <param name="read">Reads from the shard, whatever version the entity has there by then.</param>
    public static EntityItems Of(EntityRow row, Func<ReadItems, Task<ItemPage>> read) =>
        new(row.Collections.ToImmutableDictionary(each => each.Name, CollectionView.Of, StringComparer.Ordinal), new Source(row.Version, read));

    /// <summary>Takes what <see cref="ToStates"/> has returned in another process.</summary>
    public static EntityItems Of(IEnumerable<CollectionState> states, ulong version, Func<ReadItems, Task<ItemPage>> read) =>
        new(states.ToImmutableDictionary(each => each.Stored.Name, CollectionView.Of, StringComparer.Ordinal), new Source(version, read))
        {
            HasEdits = true,
        };

    public IEnumerable<CollectionState> ToStates() => _views.OrderBy(each => each.Key, StringComparer.Ordinal).Select(each => each.Value.ToState());

    public IEnumerable<string> Names => _views.Keys;

    public CollectionView? Find(string name) => _views.GetValueOrDefault(name);

    public EntityItems With(string name, CollectionView view) => new(_views.SetItem(name, view), _source) { HasEdits = true };

    public void ThrowIfReadFailed() => _source?.Fault?.Throw();

    /// <exception cref="EntityException">The entity or its leader has changed, and the handler will run again.</exception>
    /// <exception cref="RequestException">The shard did not answer.</exception>
    public async ValueTask<ItemPage> ReadAsync(CollectionRow stored, ByteString from, int limit)
    {
        if (stored.Id == 0)
        {
            return new ItemPage();
        }

        try
        {
            ItemPage page = await _source!.Read(new ReadItems { Collection = stored.Id, From = from, Limit = limit }).ConfigureAwait(true);
            return page.Version == _source.Version
                ? page
                : throw new EntityException(EntityFailure.HandlerFailed, $"The entity or its leader has changed while '{stored.Name}' was read.");
        }
        catch (Exception fault)
        {
            _source!.Fault = ExceptionDispatchInfo.Capture(fault);
            throw;
        }
    }

    private sealed record Source(ulong Version, Func<ReadItems, Task<ItemPage>> Read)
    {
        public ExceptionDispatchInfo? Fault { get; set; }
    }
}
