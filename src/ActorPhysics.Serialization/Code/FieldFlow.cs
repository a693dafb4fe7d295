using System.Reflection;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>What a method of a machine, with all that it calls, may do to fields. <see cref="FlowFrame"/> fills it in.</summary>
internal sealed class FieldFlow(Type machine, FieldNumbers numbers)
{
    private const int MaxSteps = 200_000;

    private readonly HashSet<MethodBase> _running = [];
    private int _steps;

    public Type Machine => machine;
    public FieldNumbers Numbers => numbers;

    /// <summary>False if some code could not be followed. The sets may then be too small.</summary>
    public bool IsComplete { get; set; } = true;

    /// <summary>Whether it reads a clock or makes an id.</summary>
    public bool Varies { get; set; }

    public FieldSet Mentioned { get; set; }

    /// <summary>Each write to an existing object, in the order of the code: the field with those through which it was reached, and what the value came from.</summary>
    public List<(FieldSet Path, FieldSet Data)> Writes { get; } = [];

    public FieldSet Written => Writes.Aggregate(default(FieldSet), (all, each) => all | each.Path);

    /// <summary>Set in objects that it creates.</summary>
    public FieldSet Initialized { get; set; }

    /// <summary>Those of <see cref="Initialized"/> that get more than a constant.</summary>
    public FieldSet Fed { get; set; }

    /// <summary>The arguments and their members.</summary>
    public FieldSet Inputs { get; set; } = FieldSet.Arguments | FieldSet.Context;

    /// <summary>Written when a value is found missing, from no input but the key, and nothing else with them; or cleared before their first use.</summary>
    public FieldSet Refilled { get; set; }

    /// <summary>Those that a result, an effect or an exception depends on directly.</summary>
    public FieldSet Output { get; set; }

    public HashSet<(FieldSet From, FieldSet Into)> Edges { get; } = [];

    /// <summary>The types whose existing instances it changes.</summary>
    public HashSet<Type> MutatedTypes { get; } = [];

    /// <summary>The variables that lambdas and iterators have captured.</summary>
    public Dictionary<FieldInfo, FlowValue> Closures { get; } = [];

    /// <summary>Whether a conditional branch has been passed.</summary>
    public bool HasBranched { get; set; }

    public static FieldFlow Of(Type machine, FieldNumbers numbers, IEnumerable<MethodBase> entries)
    {
        var flow = new FieldFlow(machine, numbers);
        foreach (MethodBase entry in entries)
        {
            FlowValue[] arguments = [FlowValue.Existing, .. entry.GetParameters()
                .Select(each => new FlowValue { Data = IsContext(each) ? FieldSet.Context : FieldSet.Arguments })];
            flow.IsComplete &= RoundTrip.Attempt(() => flow.Output = flow.Run(entry, arguments, default).Data | flow.Output) is null;
        }

        return flow;
    }

    /// <summary>The method that a virtual call reaches on an instance of the type.</summary>
    public static MethodInfo? Resolve(MethodInfo method, Type type)
    {
        if (method.DeclaringType!.IsInterface)
        {
            InterfaceMapping map = type.GetInterfaceMap(method.DeclaringType);
            return map.TargetMethods.ElementAtOrDefault(Array.FindIndex(map.InterfaceMethods, method.HasSameMetadataDefinitionAs));
        }

        return TypeShape.Lineage(type).SelectMany(each => each.GetMethods(TypeShape.Declared))
            .FirstOrDefault(each => each.IsVirtual && each.GetBaseDefinition().HasSameMetadataDefinitionAs(method.GetBaseDefinition()));
    }

    /// <summary>The user's methods that a call may reach.</summary>
    public IEnumerable<MethodBase> TargetsOf(MethodBase method, bool isVirtualCall)
    {
        Type owner = method.DeclaringType!;
        if (LibraryCalls.IsLibrary(owner))
        {
            return [];
        }

        if (!isVirtualCall || method is not MethodInfo { IsVirtual: true, IsFinal: false } overridden || owner.IsSealed)
        {
            return method.GetMethodBody() is null ? [] : [method];
        }

        IEnumerable<Type> types = !owner.IsInterface && machine.IsAssignableTo(owner) ? [machine] : FieldGraph.SubtypesOf(owner, machine.Assembly);
        return types.Select(type => Resolve(overridden, type)).OfType<MethodBase>().Where(each => each.GetMethodBody() is not null).Distinct();
    }

    /// <param name="control">The fields that decide whether the call is made.</param>
    public FlowValue Run(MethodBase method, FlowValue[] arguments, FieldSet control)
    {
        IsComplete &= _steps < MaxSteps;
        if (_steps >= MaxSteps || !_running.Add(method))
        {
            return FlowValue.Join(arguments) with { IsExisting = true };
        }

        var frame = new FlowFrame(this, method, arguments, control);
        _steps += frame.Run();
        _running.Remove(method);
        return frame.Result;
    }

    private static bool IsContext(ParameterInfo parameter) => EngineTypes.Is(parameter.ParameterType.GetElementType(), "ApplyContext");
}

/// <summary>What is known of a value on the stack or in a variable. <c>default</c> is a constant or a new object.</summary>
internal readonly record struct FlowValue
{
    public static FlowValue Existing => new() { IsExisting = true };

    /// <summary>The fields that a write through it changes.</summary>
    public FieldSet Path { get; init; }

    /// <summary>The fields that it was computed from.</summary>
    public FieldSet Data { get; init; }

    /// <summary>The fields of which it tells whether a value is there.</summary>
    public FieldSet Presence { get; init; }

    /// <summary>Whether it may be an object from before the call.</summary>
    public bool IsExisting { get; init; }

    /// <summary>The variable that it was loaded from or points to.</summary>
    public int? Local { get; init; }

    public static FlowValue Join(params ReadOnlySpan<FlowValue> values)
    {
        FlowValue all = default;
        foreach (FlowValue each in values)
        {
            all = new() { Path = all.Path | each.Path, Data = all.Data | each.Data, Presence = all.Presence | each.Presence, IsExisting = all.IsExisting || each.IsExisting };
        }

        return all;
    }

    public FlowValue With(FieldSet data) => this with { Data = Data | data };
}
