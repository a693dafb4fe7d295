using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A class or struct, stored as all its data. <see cref="ObjectReader"/> reads it.</summary>
internal sealed class StoredObject : StoredType
{
    /// <summary>The member that numbers a shared object.</summary>
    public const string IdName = "#";

    private readonly StoredProperty[] _written;
    private readonly StoredProperty[] _accessors;
    private readonly UnstoredFields _unstored;
    private readonly Lazy<bool> _startsWithComparer;

    public StoredObject(StoredTypes types, Layout layout)
    {
        Types = types;
        Layout = layout;
        Steps = MigrationSteps.Of(Shape.Type);
        ExtensionData = Info.Properties.FirstOrDefault(each => each.IsExtensionData);
        IEnumerable<JsonMember> read = layout.Members.Where(each => each is { IsRead: true, Declaration: not null });
        StoredProperty[] all = [.. read.Select(each => new StoredProperty(types, layout, each))];
        Properties = Array.FindAll(all, each => !IsRedundant(each, all));
        _written = Array.FindAll(Properties, each => each.IsWritten);
        _accessors = Array.FindAll(_written, each => each.Field is null);
        Factory = new InstanceFactory(this);
        HasSetters = Properties.Any(each => each.Setter is not null);
        HasFieldsBesideAccessors = _accessors.Any(accessor => _written.Any(accessor.IsSetterUsing));
        _unstored = new UnstoredFields(this);
        _startsWithComparer = new(StartsWithComparer, LazyThreadSafetyMode.PublicationOnly);

        bool storesAllFields = Shape.Fields.All(field => Properties.Any(each => each.Field == field));
        IsOnlyData = storesAllFields && Shape.Ignored is [];
        IsExtended = !Shape.IsConstructible || Steps.Latest > 0
            || Properties.Any(each => !each.IsSettable || (each.TakesInitialComparer && HasItems(each)));
        NeedsCheck = !storesAllFields || HasSetters || Factory.MayChangeArguments || Factory.UsesMembers
            || Shape.Singletons.Length > 0 || Info.OnDeserialized is not null;
    }

    public StoredTypes Types { get; }
    public Layout Layout { get; }
    public TypeShape Shape => Layout.Shape;
    public JsonTypeInfo Info => Shape.Info!;
    public string Name => Layout.Name;
    public StoredProperty[] Properties { get; }
    public JsonPropertyInfo? ExtensionData { get; }
    public MigrationSteps Steps { get; }
    public InstanceFactory Factory { get; }
    public bool HasSetters { get; }

    /// <inheritdoc cref="WriteContext.IsExtended"/>
    public bool IsExtended { get; }

    /// <inheritdoc cref="WriteContext.NeedsCheck"/>
    public bool NeedsCheck { get; }

    /// <summary>Whether a value is stored twice: by a property that computes, and by a field that its setter uses.</summary>
    public bool HasFieldsBesideAccessors { get; }

    /// <summary>Whether the stored members are all that an instance has, so that its constructor and setters can be done without.</summary>
    public bool IsOnlyData { get; }

    public override void Write(Utf8JsonWriter writer, object? value, WriteContext context)
    {
        if (value is null)
        {
            writer.WriteNullValue();
            return;
        }

        WriteContext.RequireRoom(writer);
        context.Open(value);
        writer.WriteStartObject();
        StoredObject actual = Info.PolymorphismOptions is null && value.GetType() == Shape.Type ? this : WriteSubtype(writer, value.GetType());
        actual.WriteMembers(writer, value, context);
        writer.WriteEndObject();
        context.Close();
    }

    public override object? Read(ref Utf8JsonReader reader, ReadContext context) => Read(ref reader, context, target: null);

    /// <param name="target">Is filled in place of a new instance, if it has the stored type.</param>
    public object? Read(ref Utf8JsonReader reader, ReadContext context, OwnedObject? target)
    {
        if (reader.TokenType == JsonTokenType.Null && !Shape.Type.IsValueType)
        {
            return null;
        }

        reader.Require(JsonTokenType.StartObject);
        string? discriminator = Info.PolymorphismOptions?.TypeDiscriminatorPropertyName;
        StoredObject actual = discriminator is null ? this : SubtypeOf(Find(reader, discriminator), context);
        if (actual.Steps.Latest > 0 && (Find(reader, MigrationSteps.VersionName)?.GetInt32() ?? 0) is var version && version < actual.Steps.Latest)
        {
            context.WasMigrated = true;
            var migrated = new Utf8JsonReader(actual.Steps.Apply(JsonElement.ParseValue(ref reader), version));
            migrated.Read();
            return new ObjectReader(actual, discriminator, context) { IsMigrated = true }.Read(ref migrated, target);
        }

        return new ObjectReader(actual, discriminator, context).Read(ref reader, target);
    }

    /// <summary>Whether a property with accessors stores the very object that a field holds.</summary>
    public bool IsStoredByAccessor(StoredProperty property, object owner)
    {
        foreach (StoredProperty accessor in property.IsSettable ? [] : _accessors)
        {
            if (property.ValueIn(owner) is not (null or string) and var value
                && accessor.TryGetStoredValue(owner, out object? shown) && ReferenceEquals(shown, value))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Looks ahead from the start of an object. Null if it has no such member.</summary>
    public static JsonElement? Find(Utf8JsonReader ahead, string name)
    {
        for (; ahead.Read() && ahead.TokenType == JsonTokenType.PropertyName; ahead.Skip())
        {
            if (ahead.ValueTextEquals(name))
            {
                return JsonElement.ParseValue(ref ahead);
            }
        }

        return null;
    }

    /// <summary>A field is stored once: by the settable property in front of it, if there is one.</summary>
    private static bool IsRedundant(StoredProperty property, StoredProperty[] all) =>
        !property.IsSettable && (!property.IsWritten || all.Any(other => other.IsSettable && other.Field == property.Field));

    private static bool HasItems(StoredProperty property) => CollectionKind.Of(property.Member.Type) is not null;

    /// <summary>
    /// Such an object needs a trailer. Without one, a build in which the member has no public setter would keep an
    /// initial collection with the same items, and so its comparer. See <see cref="Upgrade.PlainDocuments"/>.
    /// </summary>
    private bool StartsWithComparer()
    {
        bool found = false;
        _ = RoundTrip.Attempt(() => found = Factory.Parameters is [] && Properties.Any(each =>
            each is { Field.Field: { } field, Value: StoredCollection { MayHaveComparer: true } collection }
            && field.GetValue(Factory.Twin) is { } initial
            && collection.ComparerOf(initial) is { } comparer && !Comparers.IsCustom(comparer)));
        return found;
    }

    private StoredObject WriteSubtype(Utf8JsonWriter writer, Type type)
    {
        object? discriminator = Array.Find(Layout.Subtypes, each => each.Layout.Shape.Type == type).Discriminator;
        if (discriminator is not null && Types.Of(type) is StoredObject subtype)
        {
            writer.WritePropertyName(Info.PolymorphismOptions!.TypeDiscriminatorPropertyName);
            JsonSerializer.Serialize(writer, discriminator, Types.Options);
            return subtype;
        }

        return type == Shape.Type ? this : throw new NotSupportedException(Fingerprint.UndeclaredSubtype(Shape, type));
    }

    private StoredObject SubtypeOf(JsonElement? discriminator, ReadContext context)
    {
        if (discriminator is not { } named)
        {
            return this;
        }

        object? wanted = named.ValueKind == JsonValueKind.Number ? named.GetInt32() : named.GetString();
        return Array.Find(Layout.Subtypes, each => Equals(each.Discriminator, wanted)).Layout is { } subtype
            ? (StoredObject)Types.Of(subtype.Shape.Type)
            : throw new MismatchException($"{Name} has no subtype {named.GetRawText()}{(context.Depth > 0 ? $", as '{context.Path}' holds" : "")}.");
    }

    private void WriteMembers(Utf8JsonWriter writer, object owner, WriteContext context)
    {
        context.IsExtended |= IsExtended;
        context.NeedsCheck |= NeedsCheck;
        Info.OnSerializing?.Invoke(owner);
        if (context.Role == JsonRole.State)
        {
            _unstored.RequireInitial(owner);
            context.IsExtended |= _startsWithComparer.Value;
        }

        if (Steps.Latest > 0 && !context.IsCanonical)
        {
            writer.WriteNumber(MigrationSteps.VersionName, Steps.Latest);
        }

        foreach (StoredProperty property in _written)
        {
            context.Enter(property);
            if (!context.Omitted.Contains(property.Field) && !IsStoredByAccessor(property, owner)
                && property.TryGetStoredValue(owner, out object? value))
            {
                WriteMember(writer, property, value, context);
            }

            context.Leave();
        }

        if (ExtensionData?.Get?.Invoke(owner) is { } others)
        {
            foreach (JsonProperty other in JsonSerializer.SerializeToElement(others, Types.Options).EnumerateObject())
            {
                other.WriteTo(writer);
            }
        }

        if (context.IdOf(owner, keepsSharing: Shape.HasIdentity && context.Role == JsonRole.State && context.Depth > 0) is var id and not 0)
        {
            writer.WriteNumber(IdName, id);
        }

        Info.OnSerialized?.Invoke(owner);
    }

    private static void WriteMember(Utf8JsonWriter writer, StoredProperty property, object? value, WriteContext context)
    {
        if (value is JsonElement { ValueKind: JsonValueKind.Undefined })
        {
            // It has no JSON. A missing member stays unset, unless an initializer sets it, which the check finds.
            context.NeedsCheck = true;
            return;
        }

        if (value is null && context.Role == JsonRole.Request && !property.Member.Contract.IsGetNullable && !property.MayBeUnset)
        {
            throw new JsonException("It is null, and its type is not nullable.");
        }

        writer.WritePropertyName(property.EncodedName);
        property.Value.Write(writer, value, context);
    }
}
