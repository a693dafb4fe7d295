using System.Diagnostics;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>Searches the application's code that a handler reaches for a clock. Code that cannot be followed counts as one.</summary>
public sealed class ClockSearch
{
    private const int MaxMembers = 1000;

    // What expires, or comes from another system, depends on the time too.
    private static readonly string[] TimedLibraries =
        ["Microsoft.Extensions.Caching", "System.Runtime.Caching", "System.Data", "System.Net.Http", "System.Net.Sockets", "System.IO.File"];

    private static readonly Type[] TimeTypes = [typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly)];

    private readonly HashSet<(MemberInfo Member, Use Use)> _seen = [];
    private readonly Queue<(MemberInfo Member, Use Use)> _pending = [];
    private readonly Type _owner;
    private readonly Func<Assembly, bool> _isRuntime;
    private readonly bool _isFilter;

    private ClockSearch(Type owner, Func<Assembly, bool> isRuntime, bool isFilter)
    {
        _owner = owner;
        _isRuntime = isRuntime;
        _isFilter = isFilter;
    }

    private enum Use
    {
        Called,

        /// <summary>A container may create the type for each call, along with what its constructors take.</summary>
        Injected,

        /// <summary>The type is part of the reply, so its getters run.</summary>
        Serialized,

        /// <summary>The code holds a value of the type. .NET may call its virtual methods, such as <c>ToString</c>.</summary>
        Held,
    }

    /// <param name="owner">Is created for each call. The <see cref="TimeProvider"/> that its constructor takes does not count.</param>
    /// <param name="isRuntime">Selects the assemblies that are not searched, besides those of .NET.</param>
    /// <param name="isFilter">A filter may call the handler and time it with a <see cref="Stopwatch"/>, but its own provider counts.</param>
    public static bool MayReadClock(Type owner, MethodInfo handler, Func<Assembly, bool> isRuntime, bool isFilter)
    {
        bool mayRead = true;
        _ = RoundTrip.Attempt(() => mayRead = new ClockSearch(owner, isRuntime, isFilter).Search(handler));
        return mayRead;
    }

    private static Type? ValueTypeOf(MemberInfo member) => member switch
    {
        FieldInfo field => field.FieldType,
        MethodInfo method => method.ReturnType,
        ConstructorInfo constructor => constructor.DeclaringType,
        _ => member as Type,
    };

    private static bool IsClock(MethodBase method) => method.DeclaringType == typeof(Stopwatch)
        || method.Name is "get_UtcNow" or "get_Now" or "get_Today" or "get_TickCount" or "get_TickCount64" or "GetTimestamp" or "GetElapsedTime"
        || Array.Exists(TimedLibraries, name => method.DeclaringType!.FullName?.StartsWith(name, StringComparison.Ordinal) == true);

    /// <summary>A factory, which the search cannot find, may pass the present time to such a service.</summary>
    private static bool HoldsTime(Type service) => TypeShape.Lineage(service).SelectMany(each => each.GetFields(TypeShape.Declared))
        .Any(field => TimeTypes.Contains(Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType));

    private static bool IsFramework(Type type) =>
        TypeShape.IsBaseLibrary(type) || type.Namespace?.StartsWith("Microsoft.Extensions.", StringComparison.Ordinal) == true;

    private static bool IsOverridable(MethodBase method) => method is { IsVirtual: true, IsFinal: false, DeclaringType.IsSealed: false };

    /// <summary>The compiler makes these virtual in every record that is not sealed.</summary>
    private static bool IsRecordMember(MethodBase method) =>
        method.Name is "<Clone>$" or "get_EqualityContract" or "Equals" or "PrintMembers" && method.IsDefined(typeof(CompilerGeneratedAttribute));

    private bool IsApplication(Type type) => !IsFramework(type) && !_isRuntime(type.Assembly);

    private bool Search(MethodInfo handler)
    {
        Add(handler, Use.Called);
        AddTypesIn(_owner, Use.Injected);
        AddTypesIn(handler.ReturnType, Use.Serialized);
        while (_seen.Count <= MaxMembers && _pending.TryDequeue(out (MemberInfo Member, Use Use) next))
        {
            if (next is (Type service, Use.Injected) && (_isFilter || service != _owner) && HoldsTime(service))
            {
                return true;
            }

            if (next.Member is Type type)
            {
                AddCodeOf(type, next.Use);
            }
            else if (SearchBody((MethodBase)next.Member))
            {
                return true;
            }
        }

        return _seen.Count > MaxMembers;
    }

    private bool SearchBody(MethodBase method)
    {
        if (method.GetCustomAttribute<StateMachineAttribute>() is { } machine)
        {
            Add(machine.StateMachineType, Use.Held);
        }

        foreach (Instruction instruction in MethodCode.InstructionsOf(method))
        {
            if (IsSuspect(instruction))
            {
                return true;
            }

            if (instruction.Member is MethodBase called)
            {
                Add(called, Use.Called);
            }

            if (instruction.Member is { } member)
            {
                AddTypesIn(ValueTypeOf(member)!, Use.Held);
            }
        }

        return method.GetMethodBody() is null;
    }

    private bool IsSuspect(Instruction instruction) => instruction.Member switch
    {
        null => instruction.Code == OpCodes.Calli,
        FieldInfo when instruction.Code == OpCodes.Stfld => false,
        FieldInfo { IsStatic: false } field when field.FieldType == typeof(TimeProvider) && _owner.IsAssignableTo(field.DeclaringType) => _isFilter,
        MethodBase method when _isFilter && (method.DeclaringType == typeof(Stopwatch) || method.DeclaringType == typeof(Func<ValueTask>)) => false,
        var member when typeof(TimeProvider).IsAssignableFrom(ValueTypeOf(member)) => true,

        // .NET may invoke a stored delegate. The compiler's own classes hold only those whose origin the search has seen.
        FieldInfo field => field.FieldType.IsAssignableTo(typeof(Delegate)) && !field.DeclaringType!.Name.StartsWith('<'),
        MethodBase method when IsFramework(method.DeclaringType!) => IsClock(method) || method.Name is "Invoke" or "DynamicInvoke" or "InvokeMember",
        MethodBase method => IsApplication(method.DeclaringType!) && IsOverridable(method) && !IsRecordMember(method)
            && (instruction.Code != OpCodes.Call || method.IsStatic),
        _ => false,
    };

    private void AddCodeOf(Type type, Use use)
    {
        IEnumerable<MethodBase> methods = use switch
        {
            Use.Injected => type.GetConstructors(),
            Use.Serialized => type.GetProperties(BindingFlags.Instance | BindingFlags.Public).Select(each => each.GetMethod).OfType<MethodBase>(),
            _ => ReachedCode.MethodsOf(type).Where(each => each is { IsVirtual: true, IsAbstract: false }),
        };
        foreach (MethodBase method in methods)
        {
            Add(method, Use.Called);
            foreach (Type part in use == Use.Injected ? method.GetParameters().Select(each => each.ParameterType) : [ValueTypeOf(method)!])
            {
                AddTypesIn(part, use);
            }
        }
    }

    private void AddTypesIn(Type type, Use use)
    {
        foreach (Type own in ReachedCode.OwnTypesIn(type))
        {
            Add(own, use);
        }
    }

    private void Add(MemberInfo member, Use use)
    {
        if (IsApplication(member as Type ?? member.DeclaringType!) && _seen.Add((member, use)))
        {
            _pending.Enqueue((member, use));
        }
    }
}
