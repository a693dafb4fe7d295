using System.Reflection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>What is known of the code that inspection does not read: the base library's, Akka.NET's and ours.</summary>
internal static class LibraryCalls
{
    private static readonly string[] Namespaces = ["Microsoft.", "Akka.", "Newtonsoft.", "Google."];
    private static readonly string[] OwnAssemblies =
        ["Core", "Protocol", "Serialization", "Wire", "Machines", "Nodes", "Entities.Server", "Simulation"];
    private static readonly string[] Diagnostics = ["Microsoft.Extensions.Logging.", "Akka.Event.", "System.Diagnostics.", "System.Console", "Serilog.", "NLog.", "Prometheus."];

    private static readonly string[] Mutators =
    [
        "set_", "Add", "TryAdd", "Remove", "TryRemove", "Clear", "Insert", "Enqueue", "Dequeue", "TryDequeue", "Push", "Pop", "TryPop", "TryTake", "TryUpdate", "Sort", "Reverse",
        "Append", "UnionWith", "ExceptWith", "IntersectWith", "SymmetricExceptWith", "GetOrAdd", "GetValueRef", "Fill", "Copy", "Write", "Set", "Put", "Delete", "Restore",
        "Absorb", "Partition",
    ];

    private static readonly string[] Copiers = ["ToList", "ToArray", "ToDictionary", "ToHashSet", "ToBuilder", "Clone", "MemberwiseClone", "Fork"];

    public static bool IsLibrary(Type type) => TypeShape.IsBaseLibrary(type) || IsIn(type, Namespaces) || IsDiagnostic(type) || IsOurs(type);

    public static bool IsOurs(Type type) => type.Assembly.FullName is { } name && OwnAssemblies.Any(own => name.StartsWith($"ActorPhysics.{own},", StringComparison.Ordinal));

    /// <summary>Logs and metrics: nothing that goes there comes back.</summary>
    public static bool IsDiagnostic(Type type) => IsIn(type, Diagnostics);

    /// <summary>Generated logging methods pass their logger to a delegate.</summary>
    public static bool IsDiagnostic(MethodBase method) => IsDiagnostic(method.DeclaringType!)
        || (method.DeclaringType!.IsAssignableTo(typeof(Delegate)) && method.GetParameters().Any(parameter => IsDiagnostic(parameter.ParameterType)));

    /// <summary>Whether the result is a new object that nobody else holds.</summary>
    public static bool Copies(MethodBase method) => Copiers.Contains(method.Name, StringComparer.Ordinal);

    /// <summary>Whether the result says if the first argument has a value or a key.</summary>
    public static bool TestsPresence(MethodBase method) => method.Name is "TryGetValue" or "ContainsKey" or "get_HasValue" or "op_Equality" or "op_Inequality";

    /// <summary>The argument that the call changes in place, counting the instance; -1 if none.</summary>
    public static int ChangedArgument(MethodBase method, int arguments)
    {
        Type owner = method.DeclaringType!;
        bool isPure = owner == typeof(string) || owner == typeof(Enumerable) || method.Name == "SetEquals" || (owner.IsValueType && !owner.IsByRefLike)
            || (owner.Namespace == "System.Collections.Immutable" && owner.Name != "Builder");
        return isPure || arguments == 0 || !Mutators.Any(name => method.Name.StartsWith(name, StringComparison.Ordinal)) ? -1
            : method.Name.StartsWith("Copy", StringComparison.Ordinal) ? (arguments == 5 ? 2 : Math.Min(1, arguments - 1))
            : 0;
    }

    /// <summary>Whether the method itself reads a clock, or anything else that differs between nodes.</summary>
    public static bool ReadsSurroundings(MethodBase method) => MethodCode.Of(method).Any(each => each.Member is MethodBase called && Varies(called));

    public static bool Varies(MethodBase method) => TypeShape.IsBaseLibrary(method.DeclaringType!)
        && (method.Name is "get_UtcNow" or "get_Now" or "get_Today" or "GetUtcNow" or "GetLocalNow" or "GetTimestamp" or "NewGuid" or "CreateVersion7"
            || (method.DeclaringType == typeof(Environment) && method.Name != "get_CurrentManagedThreadId"));

    private static bool IsIn(Type type, string[] prefixes) => prefixes.Any(prefix => $"{type.Namespace}.{type.Name}".StartsWith(prefix, StringComparison.Ordinal));
}
