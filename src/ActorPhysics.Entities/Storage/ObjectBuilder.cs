using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Storage;

/// <summary>
/// Collects the values of one stored object, and makes its instance. The constructor and the setters run first, because they may prepare what is not
/// stored. Then every field gets its stored value, whatever that code made of it.
/// </summary>
internal readonly struct ObjectBuilder(StoredObject type, ReadContext context)
{
    private static readonly object StoredNull = new();

    // By property. Null if the document lacks it.
    private readonly object?[] _values = new object?[type.Properties.Length];

    /// <summary>Whether the document has every field of the instance.</summary>
    private bool IsComplete => type.IsOnlyData && Array.TrueForAll(_values, static value => value is not (null or GetOnlyValue));

    public static MismatchException Ambiguous(string path) =>
        new($"'{path}' is a field of a class and of its base class in only one of the builds. Give each field a name of its own.");

    public bool Has(int index) => _values[index] is not null;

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

    /// <summary>See <see cref="PlainDocuments"/>.</summary>
    public void ReadUnlessRebuilt(int index, JsonElement json, JsonPropertyInfo shownAs) => _values[index] = new GetOnlyValue(json, shownAs);

    public object Build(Dictionary<string, JsonElement>? extensionData)
    {
        bool isComplete = IsComplete;
        for (int i = 0; i < _values.Length && !isComplete; i++)
        {
            if (_values[i] is null)
            {
                RequireOptional(type.Properties[i]);
            }
        }

        object instance = type.Factory.Create(Arguments(), isComplete);
        type.Info.OnDeserializing?.Invoke(instance);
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
        // Without a constructor no initializer runs, so a field that is newer than the document would be null.
        if (absent.Member.IsRequired && (absent.IsSettable || !type.Factory.RunsInitializers))
        {
            throw new MismatchException($"{type.Name} needs the member '{context.PathOf(absent.Name)}'.");
        }

        int hiding = absent.Name.StartsWith('#') ? Array.FindIndex(type.Properties, each => each.Name == absent.Name[1..]) : -1;
        if (hiding >= 0 && Has(hiding) && type.Properties[hiding].Member.Declaration is FieldInfo)
        {
            throw Ambiguous(context.PathOf(absent.Name[1..]));
        }
    }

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

    private void SetField(int index, object instance)
    {
        StoredProperty property = type.Properties[index];
        if (!Has(index))
        {
            if (context.Missing is null && property.Member.IsAlwaysWritten && !type.IsStoredByAccessor(property, instance))
            {
                context.Missing = context.PathOf(property.Name);
            }
        }
        else if (_values[index] is not GetOnlyValue shown
            || !type.Types.PlainDocuments.IsRebuilt(shown.Json, context.Trailer, shown.Property, instance))
        {
            property.Field?.Field.SetValue(instance, ValueOf(index, instance));
        }
    }

    /// <param name="instance">Supplies the comparer of a collection; null if it must not.</param>
    private object? ValueOf(int index, object? instance)
    {
        if (_values[index] is GetOnlyValue shown)
        {
            Read(index, shown.Json);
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

    private sealed record GetOnlyValue(JsonElement Json, JsonPropertyInfo Property);
}
