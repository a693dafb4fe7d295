using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Creates the instance whose fields are then set. It runs a constructor where it can, for the initial values of absent members.</summary>
internal sealed class InstanceFactory
{
    private readonly StoredObject _type;
    private readonly ConstructorInfo? _declaration;
    private readonly ConstructorInvoker? _constructor;
    private readonly bool _subscribes;

    public InstanceFactory(StoredObject type)
    {
        _type = type;
        ConstructorInfo? constructor = type.Shape.Type.IsAbstract ? null : Choose();
        _declaration = constructor;
        _constructor = constructor is null ? null : ConstructorInvoker.Create(constructor);
        Parameters = [.. constructor?.GetParameters().Select(each => (PropertyOf(each), DefaultOf(each))) ?? []];
        MayChangeArguments = Parameters.Length > 0 && !(type.Shape.IsConstructible && ConstructorCode.OnlyAssigns(type.Shape));
        _subscribes = OwnCode.Subscribes(constructor);
        UsesMembers = constructor is not null && type.Properties.Any(each => each.Field?.Field.FieldType.IsValueType == false)
            && (_subscribes || ConstructorCode.UsesMembers(type.Shape.Type));
    }

    /// <summary>For each parameter, the index of its property or -1, and the argument if the document lacks that property.</summary>
    public (int Property, object? Default)[] Parameters { get; }

    public bool MayChangeArguments { get; }

    /// <summary>Whether the constructor may have tied something to the objects in its members, so that they must stay.</summary>
    public bool UsesMembers { get; }

    /// <summary>Whether the constructor may have made a view of a member, or of an argument that becomes one.</summary>
    public bool MayMakeViews => UsesMembers || Parameters.Length > 0;

    /// <summary>Another new instance, if the constructor has no parameters. What an instance shares with it is static.</summary>
    public object Twin => field ??= Create([], isComplete: false);

    public bool RunsInitializers => _constructor is not null;

    /// <param name="isComplete">Whether every field will be set afterwards.</param>
    public object Create(Span<object?> arguments, bool isComplete)
    {
        // The serializer never called such a constructor, so it may not expect stored values.
        bool avoidsConstructor = isComplete && !_type.Shape.IsConstructible && Parameters.Length > 0 && !_subscribes;
        try
        {
            return _constructor is null || avoidsConstructor ? Uninitialized() : _constructor.Invoke(arguments);
        }
        catch (Exception fault) when (isComplete && fault is not OutOfMemoryException)
        {
            // A rule for new objects, such as a date in the future, does not hold for stored ones.
            return Uninitialized();
        }
    }

    /// <summary>As <see cref="Twin"/>, for any constructor. It gets no object of the real instance, and may therefore be incomplete.</summary>
    public object TwinFor(object?[] arguments)
    {
        if (arguments is [])
        {
            return Twin;
        }

        object twin = Uninitialized();
        object?[] harmless = Array.ConvertAll(arguments, each => each switch
        {
            null or string or ValueType => each,
            _ => CollectionKind.Of(each.GetType())?.Build([], comparer: null),
        });
        _ = RoundTrip.Attempt(() => _declaration!.Invoke(twin, harmless));
        return twin;
    }

    /// <summary>Gives a field its initial value, if it has one, in an instance that was made without a constructor.</summary>
    public void Initialize(FieldInfo field, object instance)
    {
        if (ConstructorCode.InitializerOf(field) is { } constructor)
        {
            // The body may refuse these arguments, but the initializers have run by then.
            object scratch = Uninitialized();
            object?[] arguments = [.. constructor.GetParameters().Select(each => each.ParameterType == typeof(string) ? "a" : null)];
            Exception? fault = RoundTrip.Attempt(() => constructor.Invoke(scratch, arguments));
            object? initial = field.GetValue(scratch);
            bool wasReached = fault is null || !Equals(initial, TypeShape.DefaultOf(field.FieldType));
            field.SetValue(instance, wasReached ? initial : throw new MismatchException(
                $"It lacks '{field.Name.Split('>')[0].TrimStart('<')}', and {_type.Name} needs a parameterless constructor for its initial value."));
        }
    }

    private static object? DefaultOf(ParameterInfo parameter)
    {
        // Reflection gives the default of a nullable enum as a number.
        object? value = parameter.HasDefaultValue ? parameter.DefaultValue : null;
        return value is not null && Nullable.GetUnderlyingType(parameter.ParameterType) is { IsEnum: true } type ? Enum.ToObject(type, value) : value;
    }

    private object Uninitialized() => _type.Shape.Type.IsAbstract
        ? throw new NotSupportedException($"{_type.Name} is abstract, and the stored object names no subtype.")
        : RuntimeHelpers.GetUninitializedObject(_type.Shape.Type);

    private ConstructorInfo? Choose() => _type.Shape.IsConstructible
        ? _type.Info.ConstructorAttributeProvider as ConstructorInfo
        : _type.Shape.Type.GetConstructors(TypeShape.Declared)
            .Where(constructor => constructor.GetParameters().All(each => PropertyOf(each) >= 0))
            .MinBy(constructor => constructor.GetParameters().Length);

    private int PropertyOf(ParameterInfo parameter) => Array.FindIndex(_type.Properties, each => _type.Shape.IsConstructible
        ? each.Member.IsParameter && each.Member.Contract.AssociatedParameter!.Position == parameter.Position
        : StoredProperty.AreAlike(each.DeclaredName, parameter.Name) && each.Member.Type.IsAssignableTo(parameter.ParameterType));
}
