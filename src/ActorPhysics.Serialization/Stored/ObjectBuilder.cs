using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Stored;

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

    /// <summary>A custom comparer may read the other members, also those of an owner, and a view shows them. So these come after them.</summary>
    private enum Phase : byte
    {
        Values,
        OwnedObjects,
        Hashed,
        Sorted,
        Views,
    }

    /// <summary>Whether the document has every field of the instance.</summary>
    private bool IsComplete
    {
        get
        {
            for (int i = 0; i < _values.Length; i++)
            {
                // A getter that threw was left out, and holds no data of its own.
                bool isOptional = type.Properties[i] is { Field: null, IsWritten: true, MayBeUnset: false, Member.IsRequired: false };
                if (_values[i] is UnreadValue { ShownAs: not null } || (_values[i] is null && !isOptional))
                {
                    return false;
                }
            }

            return type.IsOnlyData;
        }
    }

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
        if (value is null && context.Role == JsonRole.Request && !property.Member.MayBeNull && !property.MayBeUnset)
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
        object?[] arguments = target is null ? Arguments() : [];
        object instance = target?.Instance ?? type.Factory.Create(arguments, isComplete);
        type.Info.OnDeserializing?.Invoke(instance);
        OwnedObject?[]? owned = target is not null || type.Factory.UsesMembers ? FindOwned(instance, target, arguments) : null;
        int pausedBefore = owned is null ? 0 : context.Subscriptions.Count;
        foreach (OwnedObject own in owned?.OfType<OwnedObject>() ?? [])
        {
            context.Subscriptions.Pause(own.Instance);
        }

        Fill(instance, owned, isComplete);
        if (type.HasSetters)
        {
            SettleDisagreements(instance);
            for (int i = 0; i < _values.Length; i++)
            {
                RunSetter(i, instance, isComplete: false, written: false);
            }
        }

        if (extensionData is not null && type.ExtensionData is { } bag)
        {
            bag.Set!(instance, JsonSerializer.SerializeToElement(extensionData).Deserialize(bag.PropertyType, type.Types.Options));
        }

        context.InCallbackOf = type.Shape;
        type.Info.OnDeserialized?.Invoke(instance);
        context.InCallbackOf = null;

        // The owner of a target may have subscribed to its members too, and has yet to run its own callback.
        if (owned is not null && target is null)
        {
            context.Subscriptions.ResumeTo(pausedBefore);
        }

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

    /// <summary>Gives the members their values, phase by phase. Each phase ends by undoing what setters did to the fields.</summary>
    private void Fill(object instance, OwnedObject?[]? owned, bool isComplete)
    {
        Span<Phase> phases = stackalloc Phase[_values.Length];
        for (int i = 0; i < phases.Length; i++)
        {
            phases[i] = PhaseOf(i, instance, owned?[i]);
        }

        for (Phase phase = Phase.Values; phase <= Phase.Views; phase++)
        {
            if (!phases.Contains(phase))
            {
                continue;
            }

            // Of two members that began as one object, a read-only one surely has it still.
            foreach (bool isFixed in owned is null ? [] : (ReadOnlySpan<bool>)[true, false])
            {
                for (int i = 0; i < phases.Length; i++)
                {
                    if (phases[i] == phase && type.Properties[i].IsFixed == isFixed && owned![i] is { } own)
                    {
                        FillInPlace(i, instance, own);
                    }
                }
            }

            for (int i = 0; i < phases.Length && type.HasSetters; i++)
            {
                if (phases[i] == phase)
                {
                    RunSetter(i, instance, isComplete, written: true);

                    // The setter may have supplied a comparer.
                    phases[i] = (Phase)Math.Max((int)phase, (int)PhaseOf(i, instance, own: null));
                }
            }

            for (int i = 0; i < phases.Length; i++)
            {
                if (phases[i] <= phase && Has(i))
                {
                    SetField(i, instance);
                }
            }

            if (phase == Phase.Values)
            {
                InitializeAbsent(instance);
            }
        }

        for (int i = 0; i < _values.Length && context.Missing is null; i++)
        {
            if (IsNew(i, instance))
            {
                context.Missing = context.PathOf(type.Properties[i].Name);
            }
        }
    }

    private Phase PhaseOf(int index, object instance, OwnedObject? own)
    {
        StoredProperty property = type.Properties[index];
        if (Has(index) && type.Factory.MayMakeViews && property is { IsFixed: true, Value: StoredCollection } && IsView(property.ValueIn(instance)))
        {
            return Phase.Views;
        }

        if (Has(index) && property.Value is StoredCollection { MayHaveComparer: true } collection
            && property.Field?.Field.GetValue(instance) is { } initial && Comparers.IsCustom(collection.ComparerOf(initial)))
        {
            return collection.KindOf(initial).IsSorted || collection.Kind.Type.Name == "PriorityQueue`2" ? Phase.Sorted : Phase.Hashed;
        }

        return own is not null && property.Value is StoredObject ? Phase.OwnedObjects : Phase.Values;
    }

    private static bool IsView(object? collection) =>
        collection is not null && (CollectionKind.Of(collection.GetType()) is null || CollectionKind.Unwrap(collection) != collection);

    /// <summary>By property, the constructor's object that has to stay because something may be tied to it; otherwise null.</summary>
    private OwnedObject?[] FindOwned(object instance, OwnedObject? target, object?[] arguments)
    {
        var owned = new OwnedObject?[_values.Length];
        object? twin = target?.Twin;
        for (int i = 0; i < owned.Length; i++)
        {
            StoredProperty property = type.Properties[i];
            if (!Has(i) || property.Field?.Field.GetValue(instance) is not { } own || !MayBeTied(property, own, instance)
                || Array.Exists(arguments, each => each == own) || (target is null && property.Member.IsParameter) || IsRebuilt(i, instance))
            {
                continue;
            }

            // A static object belongs to every instance.
            twin ??= target is null ? type.Factory.TwinFor(arguments) : null;
            object? other = twin is null ? null : property.ValueIn(twin);
            if (other is null ? OwnedObjects.HasSubscribers(own, instance) : other != own && other.GetType() == own.GetType())
            {
                owned[i] = new OwnedObject(own, other);
            }
        }

        return owned;
    }

    private bool MayBeTied(StoredProperty property, object own, object instance)
    {
        if (own is ValueType || property.Value is not (StoredObject or StoredCollection) || property.SetterSubscribes)
        {
            return false;
        }

        if (property.IsFixed && type.Factory is { UsesMembers: true, Parameters: [] })
        {
            return true;
        }

        // A handler may have replaced any other object, so it is kept only for a plain reason. Refilling a collection loses nothing.
        bool mayHaveView = property is { Value: StoredCollection, Setter: null };
        return mayHaveView || OwnedObjects.HasSubscribers(own, instance);
    }

    /// <summary>Keeps the constructor's own object in a member, so that its subscribers and views go on working.</summary>
    private void FillInPlace(int index, object instance, OwnedObject own)
    {
        StoredProperty property = type.Properties[index];
        if (property.Value is StoredObject nested && _values[index] is UnreadValue unread)
        {
            var reader = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(unread.Json));
            reader.Read();
            context.Enter(property);
            _values[index] = nested.Read(ref reader, context, context.TryClaim(own.Instance) ? own : null) ?? StoredNull;
            context.Leave();
            return;
        }

        bool isOthers = !property.IsFixed && _values[index] is CollectionItems items && context.IsShared(items.Id);
        if (property.Value is StoredCollection && !isOthers && ValueOf(index, instance) is { } read
            && OwnedObjects.CanRefill(own.Instance, read) && context.TryClaim(own.Instance))
        {
            OwnedObjects.Refill(own.Instance, read);
            context.ShareInstead(read, own.Instance);
            _values[index] = new RefilledCollection(own.Instance, read);
        }
    }

    private bool IsRebuilt(int index, object instance) => _values[index] is UnreadValue { ShownAs: { } shown } unread
        && type.Types.PlainDocuments.IsRebuilt(unread.Json, context.Trailer, shown, instance);

    /// <summary>Whether the constructor's view of another member, such as a query or a dictionary's keys, shows what was stored.</summary>
    private bool IsLiveView(int index, object instance)
    {
        if (!type.Factory.MayMakeViews || type.Properties[index] is not { IsFixed: true, Value: StoredCollection } property)
        {
            return false;
        }

        if (_values[index] is UnreadValue unread)
        {
            Read(index, unread.Json);
        }

        return _values[index] is CollectionItems items && items.AreShownBy(property.ValueIn(instance));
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
    private void RunSetter(int index, object instance, bool isComplete, bool written)
    {
        StoredProperty property = type.Properties[index];
        if (!Has(index) || !property.IsSettable || property.Member.IsParameter || property.IsWritten != written)
        {
            return;
        }

        object? value = ValueOf(index, context.LacksFields && property.Setter is not null ? null : instance);
        context.Enter(property);
        try
        {
            (property.Setter ?? property.Field!.Field.SetValue)(instance, value);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException && value is null && property.MayBeUnset)
        {
            property.Unset(instance);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException && (isComplete || property.Field is not null))
        {
            // A rule for changes, such as the order of stages, does not hold for loading. The field is set all the same.
        }

        context.Leave();
    }

    /// <summary>
    /// A property with accessors is stored beside its fields, and they count. But a build that knows only the property changes that, and keeps the
    /// fields as unknown members, behind the <see cref="OwnMembersMark"/>. Then the property is right.
    /// </summary>
    private void SettleDisagreements(object instance)
    {
        bool isMigrated = type.Steps.Latest > 0 && context.WasMigrated;
        if (!type.HasFieldsBesideAccessors || !(isMigrated || context is { Role: JsonRole.State, Depth: 0 }))
        {
            return;
        }

        StoredProperty[] inOrder = [.. _order!.Values.Select(type.Properties.ElementAt)];
        for (int place = 0; place < inOrder.Length; place++)
        {
            StoredProperty property = inOrder[place];
            if (property is not { Field: null, IsWritten: true, Setter: { } set })
            {
                continue;
            }

            int field = Array.FindLastIndex(inOrder, property.IsSetterUsing);
            bool isKept = field > place && _order.Keys[field] > context.OwnMembersEnd;
            bool isStale = !isMigrated && isKept && _order.Keys[place] < context.OwnMembersEnd;
            bool isInDoubt = isMigrated ? field >= 0 : field > place && (isKept || context.OwnMembersEnd is null) && IsFunctionOfFields(property);
            object? stored = isStale || isInDoubt ? ValueOf(_order.Values[place], instance: null) : null;
            if (!(isStale || isInDoubt) || Shows(property, instance, stored))
            {
                continue;
            }

            if (!isStale)
            {
                string members = $"'{context.PathOf(property.Name)}' disagrees with '{inOrder[field].Name}'";
                throw new MismatchException(isMigrated
                    ? $"After the migration steps {members}. Remove one of them there."
                    : $"{members}. Remove one of them in a [MigrationStep]: the first if its getter was edited, the second if a build lacked it.");
            }

            set(instance, stored);
        }
    }

    private bool IsFunctionOfFields(StoredProperty property) =>
        OwnCode.DependsOnlyOn(((PropertyInfo)property.Member.Declaration!).GetMethod!, type.Shape.Fields);

    private static bool Shows(StoredProperty property, object instance, object? stored)
    {
        return property.TryGetStoredValue(instance, out object? shown) && JsonElement.DeepEquals(JsonOf(shown), JsonOf(stored));

        JsonElement JsonOf(object? value) => JsonElement.Parse(property.Value.TextOf(value, new WriteContext(JsonRole.State) { IsCanonical = true }));
    }

    /// <summary>Whether the document lacks the member because its writer did not know it.</summary>
    private bool IsNew(int index, object instance) => !Has(index) && type.Properties[index] is { Member.IsAlwaysWritten: true } property
        && !type.IsStoredByAccessor(property, instance) && property.TryGetStoredValue(instance, out _);

    private void InitializeAbsent(object instance)
    {
        for (int i = 0; i < _values.Length && !type.Factory.RunsInitializers; i++)
        {
            StoredProperty property = type.Properties[i];

            // The serializer starts a struct from its default. Requests, and plain states of release 0.3.0, leave out what equals that.
            bool mayBeDefault = context.Role == JsonRole.Request || (context.LacksFields && !property.IsSettable);
            bool isDue = !type.Shape.IsConstructible || (type.Shape.Type.IsValueType && !mayBeDefault && IsNew(i, instance));
            if (isDue && !Has(i) && property.Field is { } absent)
            {
                type.Factory.Initialize(absent.Field, instance);
            }
        }
    }

    private void SetField(int index, object instance)
    {
        if (_values[index] is RefilledCollection refilled && refilled.HasChanged)
        {
            OwnedObjects.Refill(refilled.Own, refilled.Stored);
        }

        if (!IsRebuilt(index, instance) && !IsLiveView(index, instance))
        {
            type.Properties[index].Field?.Field.SetValue(instance, ValueOf(index, instance));
        }
    }

    /// <param name="instance">Supplies the comparer of a collection; null if it must not.</param>
    private object? ValueOf(int index, object? instance)
    {
        if (_values[index] is UnreadValue unread)
        {
            Read(index, unread.Json);
        }

        if (_values[index] is RefilledCollection refilled)
        {
            return refilled.Own;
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

    private sealed record RefilledCollection(object Own, object Stored)
    {
        /// <summary>A setter may have changed it.</summary>
        public bool HasChanged => CollectionKind.Of(Own.GetType()) is { } kind && !kind.EntriesOf(Own)!.SequenceEqual(kind.EntriesOf(Stored)!);
    }
}
