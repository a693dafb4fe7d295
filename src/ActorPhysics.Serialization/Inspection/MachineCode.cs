using System.IO.Hashing;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>What the engine asks about the code of a user's state machine.</summary>
public static class MachineCode
{
    /// <summary>Whether Capture reads a clock or makes an id.</summary>
    public static bool CaptureVaries(object machine) => MachineLayout.Of(machine) is { CaptureVaries: true };

    /// <summary>Another build may write the same state with other members. 0 for a built-in machine.</summary>
    public static ulong BuildOf(Type machine)
    {
        if (LibraryCalls.IsOurs(machine))
        {
            return 0;
        }

        IEnumerable<Type> types = TypeShape.Lineage(machine)
            .Concat(FieldGraph.Of(machine).Fields.Select(field => field.FieldType)).SelectMany(WithArguments);
        IEnumerable<string> modules = types.Where(type => !LibraryCalls.IsLibrary(type)).Select(type => type.Module).Distinct()
            .Select(module => RoundTrip.OrNull(() => module.ModuleVersionId.ToString()) ?? $"{module.Assembly.FullName}");
        return XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Join(' ', modules.Order(StringComparer.Ordinal).Prepend(machine.ToString())))) | 1;

        static IEnumerable<Type> WithArguments(Type type) => type.GenericTypeArguments.SelectMany(WithArguments).Prepend(type);
    }

    /// <summary>Members that are marked, that a query fills, or that are computed from the clock when they are written.</summary>
    public static string[] NamesOutsideState(Type machine) => RoundTrip.OrNull(() =>
        (RuntimeFeature.IsDynamicCodeSupported ? FieldGraph.TypesIn(machine.Assembly) : []).Where(type => !machine.IsAssignableTo(type))
        .SelectMany(type => type.GetMembers(TypeShape.Declared)).Where(member => member is FieldInfo or PropertyInfo)
        .Where(member => EngineTypes.IsMarkedNotState(member)
            || (member is PropertyInfo { CanWrite: false, GetMethod: { } getter } && LibraryCalls.ReadsSurroundings(getter)))
        .Concat(MachineLayout.OfClass(machine)?.LazyMembers ?? [])
        .Select(member => member is FieldInfo field ? TypeShape.NameOf(field) : member.Name).ToArray()) ?? [];

    /// <summary>Looks at the assemblies of the factory, of what it creates and of the commands.</summary>
    public static bool ExpectsJsonElement(Delegate create, Type command)
    {
        List<Type?> types = [create.Method.DeclaringType, command];
        _ = RoundTrip.Attempt(() => types.AddRange(MethodCode.Of(create.Method)
            .Select(each => (each.Member as MethodInfo)?.ReturnType ?? (each.Member as FieldInfo)?.FieldType ?? each.Member.DeclaringType)));
        return types.OfType<Type>().Where(type => !TypeShape.IsBaseLibrary(type)).Select(type => type.Assembly)
            .Distinct().Where(assembly => !EngineTypes.IsOfEngine(assembly)).Any(CastsToJsonElement);
    }

    /// <summary>Whether any method casts an object to <see cref="JsonElement"/>. Code that cannot be read may do so.</summary>
    private static bool CastsToJsonElement(Assembly assembly)
    {
        bool casts = true;
        _ = RoundTrip.Attempt(() => casts = MethodCode.MethodsIn(assembly).SelectMany(MethodCode.Of)
            .Any(each => each.Code == OpCodes.Unbox_Any && (each.Member == typeof(JsonElement) || each.Member == typeof(JsonElement?))));
        return casts;
    }
}
