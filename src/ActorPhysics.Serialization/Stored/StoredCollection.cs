using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>One of the base library's collections, in the notation of <see cref="CollectionConverter{TCollection,TKey}"/>.</summary>
internal sealed class StoredCollection(StoredTypes types, CollectionKind kind) : StoredType
{
    public const string ComparerName = "$comparer";

    private const string ClassName = "$class";

    private readonly bool _hasNamedKeys =
        kind.ValueType is not null && kind.Type.IsAssignableTo(typeof(IEnumerable)) && CanBeName(kind.KeyType, types.Contract);

    // Through a read-only list only the items show. Through these interfaces a set or a map keeps its own rules.
    private readonly bool _keepsClass = kind.Type.IsInterface && (kind.Type.Name == "ICollection`1" || PayloadOptions.IsHashOrdered(kind.Type));

    private readonly bool _isChangeableInterface = kind.Type.Name is "ICollection`1" or "IList`1";

    private interface IKeyNames
    {
        void Write(Utf8JsonWriter writer, object key);

        object? Read(ref Utf8JsonReader reader);
    }

    public CollectionKind Kind => kind;

    public bool MayHaveComparer => kind.HasComparer || _keepsClass;

    public bool IsView { get; } = kind.Type.Name == "ReadOnlyCollection`1";

    /// <summary>Of a sequence its items, of a map its keys.</summary>
    public StoredType Keys => field ??= types.Of(kind.KeyType);

    private StoredType? Values => field ??= kind.ValueType is null ? null : types.Of(kind.ValueType);

    private IKeyNames Names => field ??= (IKeyNames)Activator.CreateInstance(typeof(KeyNames<>).MakeGenericType(kind.KeyType), types.Options)!;

    /// <summary>The kind that a copy of this collection must have.</summary>
    public CollectionKind KindOf(object collection)
    {
        collection = Inner(collection);

        // A frozen collection is of a subclass, which matters only for its comparer.
        CollectionKind? actual = _keepsClass ? types.Contract.ShapeOf(collection.GetType()).Collection : null;
        return actual is { HasComparer: true } && (actual.Type == collection.GetType() || actual.ComparerOf(collection) is not null) ? actual : kind;
    }

    /// <summary>Null for the default comparer.</summary>
    public object? ComparerOf(object collection) => KindOf(collection).ComparerOf(Inner(collection));

    public override void Write(Utf8JsonWriter writer, object? value, WriteContext context)
    {
        CollectionKind actual = value is null ? kind : KindOf(value);
        if (value is null || actual.EntriesOf(Inner(value)) is not { } entries)
        {
            context.IsExtended |= value is not null;
            writer.WriteNullValue();
            return;
        }

        if (_isChangeableInterface && context.Role == JsonRole.State && HasOwnRules(value.GetType()))
        {
            throw new NotSupportedException(Fingerprint.UndeclaredSubtype(types.Contract.ShapeOf(kind.Type), value.GetType()));
        }

        CollectionRules rules = RulesOf(value, actual, context);
        object backing = kind.Type.IsInterface || IsView ? CollectionKind.Unwrap(value) : value;
        int id = context.IdOf(backing, keepsSharing: context.Member is { IsSettable: false } && IsMutable(backing));
        bool isWrapped = !context.IsCanonical && (rules != default || id != 0);
        context.IsExtended |= isWrapped || kind.IsStack || IsView || kind.Type.Namespace == "System.Collections.Frozen";
        context.NeedsCheck |= actual.HasComparer || value is IEnumerator || (!kind.Type.IsInterface && value.GetType() != kind.Type);
        if (isWrapped)
        {
            writer.WriteStartObject();
            writer.WriteString(ComparerName, rules.Comparer);
            if (rules.Class is not null)
            {
                writer.WriteString(ClassName, rules.Class);
            }

            writer.WriteNumber("$id", id);
            writer.WritePropertyName("$values");
        }

        bool isSorted = context.IsCanonical && PayloadOptions.IsHashOrdered(value.GetType());
        context.Enter(member: null);
        entries = isSorted ? entries.OrderBy(entry => Keys.TextOf(entry.Key, context), StringComparer.Ordinal).ToList() : entries;
        WriteEntries(writer, entries, context);
        context.Leave();
        if (isWrapped)
        {
            writer.WriteEndObject();
        }
    }

    public override object? Read(ref Utf8JsonReader reader, ReadContext context) => reader.TokenType == JsonTokenType.Null
        ? TypeShape.DefaultOf(kind.Type)
        : ReadItems(ref reader, context).Build(initial: null, context);

    public CollectionItems ReadItems(ref Utf8JsonReader reader, ReadContext context)
    {
        if (context.IsPlain || !IsWrapper(reader))
        {
            return new CollectionItems(this, ReadEntries(ref reader, context), rules: default, id: 0);
        }

        string? className = StoredObject.Find(reader, ClassName)?.GetString();
        reader.MoveToValueOf(ComparerName);
        var rules = new CollectionRules(reader.GetString(), className);
        if (className is not null)
        {
            reader.MoveToValueOf(ClassName);
        }

        reader.MoveToValueOf("$id");
        int id = reader.GetInt32();
        reader.MoveToValueOf("$values");
        var items = new CollectionItems(this, ReadEntries(ref reader, context), rules, id);
        reader.MoveTo(JsonTokenType.EndObject);
        return items;
    }

    private static bool CanBeName(Type key, JsonContract contract) =>
        ScalarConverters.IsSimple(key) && contract.ShapeOf(key).Kind == ShapeKind.Scalar;

    /// <summary>Whether a user's subclass of <c>Collection</c> decides what is added. It would come back as a list.</summary>
    private static bool HasOwnRules(Type collection) =>
        !TypeShape.IsBaseLibrary(collection) && collection.GetMember("InsertItem", TypeShape.Declared).Length > 0;

    public static bool IsWrapper(Utf8JsonReader ahead) => ahead.TokenType == JsonTokenType.StartObject
        && ahead.Read() && ahead.TokenType == JsonTokenType.PropertyName && ahead.ValueTextEquals(ComparerName);

    private object Inner(object collection) => _keepsClass ? CollectionKind.BehindWrappers(collection) : collection;

    /// <summary>Whether the member being written is a wrapper that its owner's constructor makes again. Reading back shows if it does not.</summary>
    private bool IsConstructorsView(WriteContext context) => context.Member is { IsFixed: true, Field.Field.DeclaringType: { } owner } member
        && member.Value == this && ConstructorCode.UsesMembers(owner);

    private bool IsMutable(object collection) => collection is Array array
        ? array.Length > 0 && !kind.Type.IsInterface
        : CollectionKind.Of(collection.GetType()) is { IsMutable: true };

    private CollectionRules RulesOf(object collection, CollectionKind actual, WriteContext context)
    {
        bool isWrapper = Inner(collection) != collection;
        if (!actual.HasComparer || (isWrapper && IsConstructorsView(context)))
        {
            return default;
        }

        object? comparer = ComparerOf(collection);
        object? implied = actual.SortsStrings ? Comparers.Common[context.StringOrder] : null;
        string? name = Equals(comparer, implied) ? null : Comparers.NameOf(comparer);
        context.IsExtended |= comparer is not null;

        // The class makes release 0.3.0 refuse a comparer that it would drop. Behind a wrapper it has always dropped it.
        bool namesClass = actual != kind && ((comparer is not null && !isWrapper) || kind.Build([], comparer: null).GetType() != actual.Type);
        return new CollectionRules(name, namesClass ? actual.Type.Name.Split('`')[0] : null);
    }

    private void WriteEntries(Utf8JsonWriter writer, IEnumerable<(object? Key, object? Value)> entries, WriteContext context)
    {
        StoredType? values = Values;
        if (_hasNamedKeys && entries.All(static entry => entry.Key is not (null or ComparerName) && !ScalarConverters.NeedsExtension(entry.Key)))
        {
            writer.WriteStartObject();
            foreach ((object? key, object? value) in entries)
            {
                Names.Write(writer, key!);
                values!.Write(writer, value, context);
            }

            writer.WriteEndObject();
            return;
        }

        context.IsExtended |= values is not null;
        writer.WriteStartArray();
        foreach ((object? key, object? value) in entries)
        {
            WriteContext.RequireRoom(writer);
            if (values is null)
            {
                Keys.Write(writer, key, context);
                continue;
            }

            writer.WriteStartArray();
            Keys.Write(writer, key, context);
            values.Write(writer, value, context);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
    }

    private List<(object? Key, object? Value)> ReadEntries(ref Utf8JsonReader reader, ReadContext context)
    {
        StoredType? values = Values;
        bool hasNames = values is not null && reader.TokenType == JsonTokenType.StartObject;
        bool hasPairs = values is not null && !hasNames;
        reader.Require(hasNames ? JsonTokenType.StartObject : JsonTokenType.StartArray);
        List<(object? Key, object? Value)> entries = [];
        context.Enter(member: null);
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
        {
            if (hasPairs)
            {
                reader.Require(JsonTokenType.StartArray);
                reader.Read();
            }

            object? key = hasNames ? Names.Read(ref reader) : Keys.Read(ref reader, context);
            entries.Add((key, values is not null && reader.Read() ? values.Read(ref reader, context) : null));
            if (hasPairs)
            {
                reader.MoveTo(JsonTokenType.EndArray);
            }
        }

        context.Leave();
        return entries;
    }

    private sealed class KeyNames<TKey>(JsonSerializerOptions options) : IKeyNames
    {
        private readonly JsonConverter<TKey> _converter = (JsonConverter<TKey>)options.GetConverter(typeof(TKey));

        public void Write(Utf8JsonWriter writer, object key) => _converter.WriteAsPropertyName(writer, (TKey)key, options);

        public object? Read(ref Utf8JsonReader reader) => _converter.ReadAsPropertyName(ref reader, typeof(TKey), options);
    }
}
