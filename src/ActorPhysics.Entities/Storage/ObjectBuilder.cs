using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Storage;

/// <summary>An object that its owner's constructor has made, and the one that it made for another instance.</summary>
internal sealed record OwnedObject(object Instance, object Twin);

/// <summary>
/// Collects the values of one stored object, and makes its instance. The constructor and the setters run first, because they may prepare what is not
/// stored. Then every field gets its stored value, whatever that code made of it.
/// </summary>
internal readonly struct ObjectBuilder(StoredObject type, ReadContext context)
{
    private static readonly object StoredNull = new();

    // By property. Null if the document lacks it.
    private readonly object?[] _values = new object?[type.Properties.Length];

    // Where the document has each property. Only setters need it.
    private readonly SortedList<long, int>? _order = type.HasSetters ? [] : null;

    /// <summary>Whether the document has every field of the instance.</summary>
    private bool IsComplete => type.IsOnlyData && Array.TrueForAll(_values, static value => value is not (null or UnreadValue { ShownAs: not null }));

    public static MismatchException Ambiguous(string path) =>
        new($"'{path}' is a field of a class and of its base class in only one of the builds. Give each field a name of its own.");

    public bool Has(int index) => _values[index] is not null;

    public void NoteOffset(int index, long offset) => _order?.Add(offset, index);

    public void Read(int index, ref Utf8JsonReader reader)
    {
        StoredProperty property = type.Properties[index];
        context.Enter(property);
        bool isNull = reader.TokenType == JsonTokenType.Null;
        object? value = property.Value is StoredCollection collection && !isNull
            ? collection.ReadItems(ref reader, context)
            : property.Value.Read(ref reader, context);
        if (value is null && context.Role == JsonRole.Request && !property.Member.MayBeNull)
        {
            throw new JsonException("It is null, and its type is not nullable.");
        }

        _values[index] = value ?? StoredNull;
        context.Leave();
    }

    public void Read(int index, JsonElement json)
    {
        var reader = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(json));
        reader.Read();
        Read(index, ref reader);
    }

    /// <summary>For a value that can be read only once the instance exists.</summary>
    /// <param name="shownAs">Null unless the rule of <see cref="PlainDocuments"/> applies.</param>
    public void ReadLater(int index, JsonElement json, JsonPropertyInfo? shownAs) => _values[index] = new UnreadValue(json, shownAs);

    public object Build(Dictionary<string, JsonElement>? extensionData, OwnedObject? target)
    {
        bool isComplete = IsComplete;
        for (int i = 0; i < _values.Length && !isComplete; i++)
        {
            if (_values[i] is null)
            {
                RequireOptional(type.Properties[i]);
            }
        }

        target = target?.Instance.GetType() == type.Shape.Type ? target : null;
        object instance = target?.Instance ?? type.Factory.Create(Arguments(), isComplete);
        type.Info.OnDeserializing?.Invoke(instance);
        for (int i = 0; i < _values.Length && type.Factory.UsesMembers; i++)
        {
            FillInPlace(i, instance, target?.Twin ?? type.Factory.Twin);
        }

        if (type.HasSetters)
        {
            RunSetters(instance, isComplete, written: true);
        }

        for (int i = 0; i < _values.Length; i++)
        {
            SetField(i, instance);
        }

        if (type.HasSetters)
        {
            SettleDisagreements(instance);
            RunSetters(instance, isComplete: false, written: false);
        }

        if (extensionData is not null && type.ExtensionData is { } bag)
        {
            bag.Set!(instance, JsonSerializer.SerializeToElement(extensionData).Deserialize(bag.PropertyType, type.Types.Options));
        }

        context.InCallbackOf = type.Shape;
        type.Info.OnDeserialized?.Invoke(instance);
        context.InCallbackOf = null;
        return instance;
    }

    private void RequireOptional(StoredProperty absent)
    {
        if (absent.Member.IsRequired && (absent.IsSettable || !HasInitialValue(absent)))
        {
            throw new MismatchException($"{type.Name} needs the member '{context.PathOf(absent.Name)}'.");
        }

        int taker = Array.FindIndex(type.Properties, each =>
            each.Field is not null && absent.Member.FormerNames.Contains(each.Name, StringComparer.OrdinalIgnoreCase));
        if (taker >= 0 && Has(taker) && context.Role == JsonRole.State)
        {
            throw new MismatchException(
                $"'{context.PathOf(type.Properties[taker].Name)}' is the former name of {absent.DeclaredName} and the name of another member. "
                + "Move the value in a [MigrationStep].");
        }

        int hiding = absent.Name.StartsWith('#') ? Array.FindIndex(type.Properties, each => each.Name == absent.Name[1..]) : -1;
        if (hiding >= 0 && Has(hiding) && type.Properties[hiding].Member.Declaration is FieldInfo)
        {
            throw Ambiguous(context.PathOf(absent.Name[1..]));
        }
    }

    private bool HasInitialValue(StoredProperty property) =>
        type.Factory.RunsInitializers || ConstructorCode.InitializerOf(property.Field!.Field) is not null;

    /// <summary>Keeps the constructor's own object in a read-only member, so that its subscribers and views go on working.</summary>
    private void FillInPlace(int index, object instance, object twin)
    {
        StoredProperty property = type.Properties[index];
        if (!property.IsFixed || !Has(index) || property.ValueIn(instance) is not { } own || IsRebuilt(index, instance))
        {
            return;
        }

        // A static object belongs to every instance.
        if (property.ValueIn(twin) is not { } other || other == own || other.GetType() != own.GetType())
        {
            return;
        }

        if (property.Value is StoredObject nested && _values[index] is UnreadValue unread)
        {
            var reader = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(unread.Json));
            reader.Read();
            context.Enter(property);
            _values[index] = nested.Read(ref reader, context, new OwnedObject(own, other)) ?? StoredNull;
            context.Leave();
        }
        else if (property.Value is StoredCollection && ValueOf(index, instance) is { } read && CollectionItems.TryRefill(own, read))
        {
            context.ShareInstead(read, own);
            _values[index] = own;
        }
    }

    private bool IsRebuilt(int index, object instance) => _values[index] is UnreadValue { ShownAs: { } shown } unread
        && type.Types.PlainDocuments.IsRebuilt(unread.Json, context.Trailer, shown, instance);

    /// <summary>Whether the constructor's view of another member, such as a query or a dictionary's keys, shows what was stored.</summary>
    private bool IsLiveView(int index, object instance) => type.Factory.UsesMembers && type.Properties[index].IsFixed
        && _values[index] is CollectionItems items && items.AreShownBy(type.Properties[index].ValueIn(instance));

    private object?[] Arguments()
    {
        (int Property, object? Default)[] parameters = type.Factory.Parameters;
        object?[] arguments = parameters.Length == 0 ? [] : new object?[parameters.Length];
        for (int i = 0; i < parameters.Length; i++)
        {
            int index = parameters[i].Property;
            arguments[i] = index >= 0 && Has(index) ? ValueOf(index, instance: null) : parameters[i].Default;
        }

        return arguments;
    }

    /// <param name="written">False for the properties that only take in older members. They come last, so that their changes stay.</param>
    private void RunSetters(object instance, bool isComplete, bool written)
    {
        for (int i = 0; i < _values.Length; i++)
        {
            StoredProperty property = type.Properties[i];
            if (!Has(i) || !property.IsSettable || property.Member.IsParameter || property.IsWritten != written)
            {
                continue;
            }

            object? value = ValueOf(i, context.LacksFields && property.Setter is not null ? null : instance);
            context.Enter(property);
            try
            {
                (property.Setter ?? property.Field!.Field.SetValue)(instance, value);
            }
            catch (Exception fault) when (fault is not OutOfMemoryException && (isComplete || property.Field is not null))
            {
                // A rule for changes, such as the order of stages, does not hold for loading. The field is set all the same.
            }

            context.Leave();
        }
    }

    /// <summary>
    /// A property with accessors is stored beside its fields. A build that knows only one of them changes that one, and keeps the other as an
    /// unknown member, at the end. So the earlier one is right.
    /// </summary>
    private void SettleDisagreements(object instance)
    {
        StoredProperty[] inOrder = [.. _order!.Values.Select(type.Properties.ElementAt)];
        for (int place = 0; place < inOrder.Length; place++)
        {
            StoredProperty property = inOrder[place];
            if (property is not { Field: null, IsWritten: true, Setter: { } set })
            {
                continue;
            }

            int field = Array.FindLastIndex(inOrder, each =>
                each.Field is { } shape && property.FieldsBehindSetter.Any(shape.Field.HasSameMetadataDefinitionAs));
            bool isMigrated = type.Steps.Latest > 0 && context.WasMigrated;
            bool matters = field > place || (field >= 0 && isMigrated);
            object? stored = matters ? ValueOf(_order.Values[place], instance: null) : null;
            if (!matters || TextOf(property, stored) == TextOf(property, property.ValueIn(instance)))
            {
                continue;
            }

            if (isMigrated)
            {
                throw new MismatchException(
                    $"After the migration steps '{context.PathOf(property.Name)}' disagrees with '{inOrder[field].Name}'. Remove one of them there.");
            }

            set(instance, stored);
        }

        static string TextOf(StoredProperty property, object? value) =>
            property.Value.TextOf(value, new WriteContext(JsonRole.State) { IsCanonical = true });
    }

    private void SetField(int index, object instance)
    {
        StoredProperty property = type.Properties[index];
        if (!Has(index))
        {
            if (!type.Factory.RunsInitializers && !type.Shape.IsConstructible && property.Field is { } absent)
            {
                type.Factory.Initialize(absent.Field, instance);
            }

            if (context.Missing is null && property.Member.IsAlwaysWritten && !type.IsStoredByAccessor(property, instance))
            {
                context.Missing = context.PathOf(property.Name);
            }
        }
        else if (!IsRebuilt(index, instance) && !IsLiveView(index, instance))
        {
            property.Field?.Field.SetValue(instance, ValueOf(index, instance));
        }
    }

    /// <param name="instance">Supplies the comparer of a collection; null if it must not.</param>
    private object? ValueOf(int index, object? instance)
    {
        if (_values[index] is UnreadValue unread)
        {
            Read(index, unread.Json);
        }

        if (_values[index] is not CollectionItems items)
        {
            return _values[index] == StoredNull ? null : _values[index];
        }

        StoredProperty property = type.Properties[index];
        context.Enter(property);
        object collection = items.Build(instance is null ? null : property.Field?.Field.GetValue(instance), context);
        context.Leave();
        return collection;
    }

    private sealed record UnreadValue(JsonElement Json, JsonPropertyInfo? ShownAs);
}
