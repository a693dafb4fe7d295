using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Finds the property for each member of one stored object. <see cref="ObjectBuilder"/> makes the instance.</summary>
/// <param name="discriminator">The member that has named the subtype; null if the type has no subtypes.</param>
internal struct ObjectReader(StoredObject type, string? discriminator, ReadContext context)
{
    private readonly ObjectBuilder _builder = new(type, context);
    private Dictionary<string, JsonElement>? _extensionData;
    private int _id;

    /// <summary>Whether the members come from a migration step. One that nothing reads is then a mistake in that step.</summary>
    public bool IsMigrated { get; init; }

    /// <summary>Whether release 0.3.0 may have written computed properties here.</summary>
    private readonly bool MayHoldComputed => context.Role != JsonRole.State || (context.LacksFields && context.HiddenFields.Any());

    public object Read(ref Utf8JsonReader reader, OwnedObject? target)
    {
        Utf8JsonReader start = reader;
        List<(long Offset, string Name, JsonElement Value)>? others = null;
        for (int next = 0; reader.Read() && reader.TokenType == JsonTokenType.PropertyName;)
        {
            if (IndexOf(ref reader, next) is var index and >= 0)
            {
                _builder.NoteOffset(index, reader.TokenStartIndex);
                reader.Read();
                ReadValue(ref reader, index, isOwned: target is not null);
                next = index + 1;
            }
            else
            {
                (others ??= []).Add((reader.TokenStartIndex, reader.GetString()!, JsonElement.ParseValue(ref reader)));
            }
        }

        // These come last, because a property's own name has precedence.
        for (int i = 0; i < others?.Count; i++)
        {
            if (!TryReadMetadata(others[i].Name, others[i].Value))
            {
                ReadUnderOtherName(others[i].Name, others[i].Value, others[i].Offset, start);
            }
        }

        return context.Share(_builder.Build(_extensionData, target), _id);
    }

    /// <param name="likely">Members usually come in the order of the properties.</param>
    private readonly int IndexOf(ref Utf8JsonReader reader, int likely)
    {
        StoredProperty[] properties = type.Properties;
        for (int i = 0; i < properties.Length; i++)
        {
            int index = (likely + i) % properties.Length;
            if (reader.ValueTextEquals(properties[index].Utf8Name))
            {
                return index;
            }
        }

        return -1;
    }

    private readonly void ReadValue(ref Utf8JsonReader reader, int index, bool isOwned)
    {
        StoredProperty property = type.Properties[index];
        if (context.LacksFields && !property.IsSettable && GetOnlyProperty(property.Name) is { } shown)
        {
            _builder.ReadLater(index, JsonElement.ParseValue(ref reader), shown);
        }
        else if ((isOwned || type.Factory.UsesMembers) && property is { Field.Field.FieldType.IsValueType: false, Value: StoredObject })
        {
            _builder.ReadLater(index, JsonElement.ParseValue(ref reader), shownAs: null);
        }
        else
        {
            _builder.Read(index, ref reader);
        }
    }

    private bool TryReadMetadata(string name, JsonElement value)
    {
        switch (name)
        {
            case StoredObject.IdName:
                _id = value.GetInt32();
                return true;
            case MigrationSteps.VersionName when value.GetInt32() > type.Steps.Latest:
                throw new MismatchException($"A later build stored it after migration step {value} of {type.Name}, which this build lacks.");
            case "$type" when discriminator is null && type.ExtensionData is null:
                throw new MismatchException($"'{context.PathOf(name)}' is {value.GetRawText()}, but {type.Name} declares no subtypes.");
            default:
                return name == discriminator || name == MigrationSteps.VersionName;
        }
    }

    private void ReadUnderOtherName(string name, JsonElement value, long offset, Utf8JsonReader start)
    {
        bool isDefault = context.Role == JsonRole.Request && name.StartsWith(DefaultsWalk.Prefix);
        name = isDefault ? name[1..] : name;
        int index = IndexOfOtherName(name);
        JsonPropertyInfo? computed = MayHoldComputed ? GetOnlyProperty(name) : null;
        if (index < 0)
        {
            if (!isDefault && computed is null && !IsDropped(name))
            {
                KeepUnknown(name, value);
            }
        }
        else if (_builder.Has(index))
        {
            if (!isDefault && computed is null)
            {
                RequireSameValue(type.Properties[index], name, value, start);
            }
        }
        else if (computed is not null && context.LacksFields && !type.Properties[index].IsSettable)
        {
            _builder.ReadLater(index, value, computed);
        }
        else
        {
            _builder.NoteOffset(index, offset);
            _builder.Read(index, value);
        }
    }

    private readonly int IndexOfOtherName(string name)
    {
        int declared = Array.FindIndex(type.Properties, each => each.Member.Name == name);
        if (declared < 0)
        {
            declared = Array.FindIndex(type.Properties, each => each.FormerNames.Any(former => StoredProperty.AreAlike(former, name)));
        }

        if (declared >= 0 || IsRemoved(name))
        {
            return declared;
        }

        int alike = Array.FindIndex(type.Properties, each => StoredProperty.AreAlike(each.Member.Name, name) || IsFieldBehind(each, name));
        if (alike >= 0)
        {
            return alike;
        }

        // A field gets a '#' if the serializer has taken its name, as it does for a property with a private getter.
        int marked = Array.FindIndex(type.Properties, each => StoredProperty.AreAlike(each.Name.TrimStart('#'), name.TrimStart('#')));
        return marked >= 0 && !_builder.Has(marked) ? marked : -1;
    }

    /// <summary>Release 0.3.0 stored such a field beside its property.</summary>
    private static bool IsFieldBehind(StoredProperty property, string name) =>
        property is { IsSettable: true, Field.IsVisible: false } && StoredProperty.AreAlike(property.Field.Name, name.TrimStart('#'));

    private readonly void RequireSameValue(StoredProperty property, string name, JsonElement value, Utf8JsonReader start)
    {
        if (!IsFieldBehind(property, name) && !(StoredObject.Find(start, property.Name) is { } own && JsonElement.DeepEquals(own, value)))
        {
            throw new MismatchException(
                $"It has two values for {type.Name}.{property.DeclaredName}, one of them as '{context.PathOf(name)}'. "
                + "Choose one in a [MigrationStep].");
        }
    }

    private readonly bool IsRemoved(string name) => type.Layout.Removed.Any(removed => StoredProperty.AreAlike(removed, name));

    /// <summary>Whether the code says that this member is not stored.</summary>
    private readonly bool IsDropped(string name)
    {
        // Release 0.3.0 also wrote a get-only property whose value only the constructor can make.
        bool isRebuilt = context.LacksFields && type.Shape.Fields.Any(each => each.Property?.Name == name);
        return isRebuilt || IsRemoved(name) || type.Info.Properties.Any(each => each.Name == name && each.Get is null)
            || type.Shape.Ignored.Any(each => each.Member.IsDefined(typeof(JsonIgnoreAttribute)) && StoredProperty.AreAlike(each.Name, name));
    }

    private void KeepUnknown(string name, JsonElement value)
    {
        Type owner = type.Shape.Type;
        bool wasHidden = name.StartsWith('#') && type.Properties.Any(each =>
            each.Name == name[1..] && each.Member.Declaration is FieldInfo field && field.DeclaringType != owner);
        if (wasHidden)
        {
            throw ObjectBuilder.Ambiguous(context.PathOf(name[1..]));
        }

        if (IsMigrated && type.ExtensionData is null)
        {
            throw new MismatchException(
                $"After the migration steps it has '{context.PathOf(name)}', which {type.Name} does not read. "
                + $"Correct the name in the step, or drop the member there or by [RemovedMember(\"{name}\")].");
        }

        if (type.ExtensionData is null)
        {
            context.AddUnknown(name, type, value);
        }
        else
        {
            (_extensionData ??= new(StringComparer.Ordinal))[name] = value;
        }
    }

    private readonly JsonPropertyInfo? GetOnlyProperty(string name)
    {
        JsonPropertyInfo? named = type.Info.Properties.FirstOrDefault(each => each.Name == name);
        return named is { Get: not null } && !type.Shape.Restores(named) ? named : null;
    }
}
