using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>
/// Reads the committed items of one map or list from its shard, past the entity's activation. See docs/guide/entities-collections.md.
/// </summary>
internal sealed class CollectionReader(EntityClient entities, EntityType type, ByteString key, CollectionType wanted)
{
    private const int PageItems = 256;

    // A route may enumerate after its request values have gone out of scope.
    private readonly ReadGate _gate = new(entities, type, EntityReadKind.State);

    // Null if the nodes have not said which collections the type has.
    private TypeRules? _rules;

    /// <exception cref="ArgumentException">The entity's class declares no such collection, or its items cannot be stored.</exception>
    public static CollectionType Describe(EntityType type, string name, bool isList, Type item)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var wanted = new CollectionType(name, isList, ValueCodec.Of(item, JsonRole.State));
        if (type.HasCode && type.Collections.GetValueOrDefault(name) != wanted)
        {
            string declared = string.Join(", ", type.Collections.Values.Select(TextOf).DefaultIfEmpty("none"));
            throw new ArgumentException($"Entity '{type.Name}' has no {TextOf(wanted)}. It declares: {declared}.", nameof(name));
        }

        return wanted.Codec.Problem is { } problem ? throw new ArgumentException(problem, nameof(item)) : wanted;
    }

    public async IAsyncEnumerable<T> ReadAsync<T>(
        ByteString from, Func<ByteString, object, T> select, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await _gate.RequireAsync(key, cancellation).ConfigureAwait(false);
        _rules = await entities.RequireKnownAsync(type, cancellation).ConfigureAwait(false);
        Page? page = null;
        while (page is null && await FindAsync(cancellation).ConfigureAwait(false) is ({ } stored, var version))
        {
            page = await TryReadAsync(stored, version, from, cancellation).ConfigureAwait(false);
        }

        while (page is (var collection, var read))
        {
            foreach (Item item in read.Items)
            {
                if (collection.IsList && ItemKeys.IndexOf(item.Key) >= collection.Count)
                {
                    yield break;
                }

                cancellation.ThrowIfCancellationRequested();
                yield return select(item.Key, Decode(item));
            }

            if (!read.HasMore)
            {
                yield break;
            }

            await _gate.RequireAsync(key, cancellation).ConfigureAwait(false);
            page = await TryReadAsync(collection, read.Version, ItemKeys.After(read.Items[^1].Key), cancellation).ConfigureAwait(false)
                ?? throw new InvalidOperationException(
                    $"'{wanted.Name}' of '{key.ToStringUtf8()}' was emptied, replaced or deleted while it was read. Read it again.");
        }
    }

    private static string TextOf(CollectionType each) => $"{(each.IsList ? "list" : "map")} '{each.Name}' of {TypeShape.NameOf(each.Codec.Type)}";

    private async Task<(CollectionRow? Stored, ulong Version)> FindAsync(CancellationToken cancellation)
    {
        EntityRow row = await entities.Caller.LoadAsync(key, entities.Timeout, cancellation).ConfigureAwait(false);
        CollectionRow? stored = row.Collections.FirstOrDefault(each => each.Name == wanted.Name);
        if (stored is null && _rules is not null && !wanted.Name.StartsWith('$'))
        {
            await RequireDeclaredAsync(_rules, row).ConfigureAwait(false);
        }

        return stored is null || stored.IsList == wanted.IsList
            ? (stored, row.Version)
            : throw new EntityException(EntityFailure.IncompatibleState, $"'{wanted.Name}' is stored as a {(stored.IsList ? "list" : "map")}.");
    }

    /// <summary>A misspelt or renamed collection must not pass for an empty one.</summary>
    private Task RequireDeclaredAsync(TypeRules rules, EntityRow row) => rules.Collections.Contains(wanted.Name)
        ? entities.Names.RequireCollectionsAsync(rules, type.IdOf(key), [.. row.Collections.Select(each => each.Name)])
        : throw new EntityException(
            EntityFailure.UnknownRequest,
            $"The nodes' entity '{type.Name}' has no collection '{wanted.Name}'. It has: "
                + $"{string.Join(", ", rules.Collections.DefaultIfEmpty("none"))}.");

    /// <summary>Null if the entity has dropped the collection, whose items may still lie in the store. A dropped id never returns.</summary>
    /// <param name="version">A version of the entity that had the collection.</param>
    private async Task<Page?> TryReadAsync(CollectionRow collection, ulong version, ByteString from, CancellationToken cancellation)
    {
        var query = new EntityRequest { Key = key, Items = new ReadItems { Collection = collection.Id, From = from, Limit = PageItems } };
        Reply<ReadOnlyMemory<byte>> reply = await entities.Caller.AskShardAsync(query, entities.Timeout, cancellation).ConfigureAwait(false);
        ItemPage read = ItemPage.Parser.ParseFrom(reply.Result.Span);
        bool isAlive = read.Version == version || (await FindAsync(cancellation).ConfigureAwait(false)).Stored?.Id == collection.Id;
        return isAlive ? new Page(collection, read) : null;
    }

    private object Decode(Item item)
    {
        try
        {
            return wanted.Codec.Decode(item.Value.Span)!;
        }
        catch (EntityException fault)
        {
            throw type.About(type.IdOf(key), fault);
        }
    }

    /// <param name="Collection">As it was when the reading began.</param>
    private sealed record Page(CollectionRow Collection, ItemPage Read);
}
