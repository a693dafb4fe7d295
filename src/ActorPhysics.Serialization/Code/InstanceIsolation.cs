using System.Collections;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>
/// Finds out whether a second instance of a machine can be created, restored and captured beside the running one. Trying it would do the damage, so this reads
/// the code. An instance reaches another only through captured variables, static fields or I/O.
/// </summary>
public sealed class InstanceIsolation
{
    private const int MaxDepth = 100;

    private static readonly string[] InputOutput =
        ["System.IO.File", "System.IO.Directory", "System.IO.MemoryMappedFiles.", "System.Data.", "System.Net.Http.", "System.Net.Sockets."];

    private static readonly string[] Stateless =
    [
        "Microsoft.Extensions.Logging.", "Akka.Event.", "System.Diagnostics.", "System.Globalization.", "System.Threading.Lock", "System.Uri",
        "System.Text.Encoding", "System.Text.RegularExpressions.", "System.Text.Json.JsonSerializerOptions", "System.Text.Json.Serialization.", "System.StringComparer",
    ];

    private readonly HashSet<(MethodBase Method, int Closures)> _methods = [];
    private readonly HashSet<object> _values = new(ReferenceEqualityComparer.Instance);
    private readonly List<object> _closures = [];
    private readonly Queue<MethodBase> _pending = [];

    /// <summary>What stands in the way of a second instance; null if nothing does.</summary>
    public static string? ObstacleIn(Delegate factory)
    {
        string? obstacle = "its code cannot be inspected";
        if (RuntimeFeature.IsDynamicCodeSupported)
        {
            _ = RoundTrip.Attempt(() => obstacle = new InstanceIsolation().Search(factory));
        }

        return obstacle;
    }

    private static bool IsAmong(Type type, string[] prefixes) =>
        TypeShape.Lineage(type).Any(each => prefixes.Any(prefix => each.FullName?.StartsWith(prefix, StringComparison.Ordinal) == true));

    private static bool IsLibrary(Type type) => TypeShape.IsBaseLibrary(type) || IsAmong(type, Stateless) || EngineTypes.IsOfEngine(type.Assembly);

    private string? Search(Delegate factory)
    {
        if (!IsConstant(factory, 0))
        {
            return $"its factory belongs to a mutable {factory.Target?.GetType().Name}";
        }

        while (_pending.TryDequeue(out MethodBase? method))
        {
            foreach ((OpCode code, MemberInfo member) in MethodCode.Of(method))
            {
                if ((member is FieldInfo field && !IsIsolated(code, field)) || (member is MethodBase called && !IsIsolated(code, called)))
                {
                    string owner = member.DeclaringType!.Name.StartsWith('<') ? "the variable " : $"{TypeShape.NameOf(member.DeclaringType)}.";
                    return $"its factory, Capture or Restore uses {owner}{member.Name}";
                }
            }
        }

        return null;
    }

    private bool IsIsolated(OpCode code, FieldInfo field)
    {
        Type owner = field.DeclaringType!;

        // The compiler caches delegates in static fields, and a static read-only byte array is a file signature.
        if (field.IsStatic && (owner.Name.StartsWith('<') || IsLibrary(owner) || (field.IsInitOnly && field.FieldType == typeof(byte[]))))
        {
            return true;
        }

        object?[] values = field.IsStatic ? [field.GetValue(null)] : [.. _closures.Where(owner.IsInstanceOfType).Select(field.GetValue)];
        bool onlyReads = field.IsInitOnly || code == OpCodes.Ldfld || code == OpCodes.Ldsfld;
        return values.All(value => onlyReads && (value is null ? field.IsInitOnly || field.FieldType == typeof(string) : IsConstant(value, 0)));
    }

    private bool IsIsolated(OpCode code, MethodBase method)
    {
        Type owner = method.DeclaringType!;
        Follow(method);
        if (code == OpCodes.Newobj)
        {
            FollowOverrides(owner);
        }

        if (owner == typeof(Activator) && method.IsGenericMethod)
        {
            return method.GetGenericArguments()[0].GetConstructor([]) is not { } constructor || IsIsolated(OpCodes.Newobj, constructor);
        }

        // Two captures with a timestamp or a new id in them cannot be compared.
        bool varies = TypeShape.IsBaseLibrary(owner) && method.Name is "get_UtcNow" or "get_Now" or "GetUtcNow" or "NewGuid";
        return !varies && owner != typeof(Activator) && !IsAmong(owner, InputOutput) && !method.Attributes.HasFlag(MethodAttributes.PinvokeImpl);
    }

    private bool IsConstant(object? value, int depth)
    {
        if (value is null or MemberInfo or Array { Length: 0 } || ScalarConverters.IsSimple(value.GetType()) || IsAmong(value.GetType(), Stateless) || !_values.Add(value))
        {
            return true;
        }

        Type type = value.GetType();
        if (type.Name.StartsWith("<>c", StringComparison.Ordinal))
        {
            // A closure holds the variables of all lambdas in its scope. Only those that the code uses count.
            _closures.Add(value);
            return true;
        }

        FollowOverrides(type);
        return depth < MaxDepth && value switch
        {
            Delegate code => code.HasSingleTarget && IsConstant(code.Target, depth + 1) && IsIsolated(OpCodes.Call, code.Method),
            IEnumerable items when CollectionKind.Of(type) is { IsMutable: false } => items.Cast<object?>().All(item => IsConstant(item, depth + 1)),
            Array => false,
            _ => TypeShape.Lineage(type).SelectMany(each => each.GetFields(TypeShape.Declared))
                .All(each => (each.IsInitOnly || type.IsValueType) && IsConstant(each.GetValue(value), depth + 1)),
        };
    }

    /// <summary>A virtual call may reach any of them, but the second instance gets no commands or queries.</summary>
    private void FollowOverrides(Type type)
    {
        foreach (MethodInfo method in TypeShape.Lineage(type).SelectMany(each => each.GetMethods(TypeShape.Declared)).Where(each => each.IsVirtual))
        {
            bool isOfMachine = EngineTypes.RawMachineOf(type) is not null || IsLibrary(method.GetBaseDefinition().DeclaringType!);
            if (!isOfMachine || method.Name is not ("Apply" or "Query"))
            {
                Follow(method);
            }
        }
    }

    private void Follow(MethodBase method)
    {
        if (!IsLibrary(method.DeclaringType!) && _methods.Add((method, _closures.Count)))
        {
            _pending.Enqueue(method);
        }
    }
}
