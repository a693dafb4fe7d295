using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;

namespace ActorPhysics.Serialization.Code;

/// <summary>The methods of .NET that change no collection, and keep none of their arguments for other code.</summary>
internal static class ReadingCalls
{
    private static readonly Type[] Scalars =
    [
        typeof(string), typeof(decimal), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly),
        typeof(TimeOnly), typeof(TimeSpan),
    ];

    private static readonly Type[] Tools =
    [
        typeof(object), typeof(Enum), typeof(Math), typeof(Enumerable), typeof(IDisposable), typeof(StringBuilder),
        typeof(DefaultInterpolatedStringHandler),
    ];

    private static readonly string[] OfCollections =
    [
        "get_Count", "get_Length", "get_Item", "get_Keys", "get_Values", "get_Key", "get_Value", "Deconstruct",
        "GetEnumerator", "MoveNext", "get_Current", "Dispose", "Contains", "ContainsKey", "TryGetValue",
        "GetValueOrDefault", "Exists", "Find", "FindAll", "FindIndex", "IndexOf", "ToArray",
        "get_Default", "Equals", "GetHashCode",
    ];

    // The members that the compiler gives a record call these.
    private static readonly string[] OfRecords = ["GetTypeFromHandle", "op_Equality", "EnsureSufficientExecutionStack"];

    public static bool IsScalar(Type type) => type.IsPrimitive || type.IsEnum || Scalars.Contains(type);

    public static bool Include(MethodBase method) => method.DeclaringType! switch
    {
        // Such as CopyTo.
        _ when Array.Exists(method.GetParameters(), each => each.ParameterType.IsArray) => false,
        var type when IsScalar(type) || Tools.Contains(type) || Nullable.GetUnderlyingType(type) is not null => true,
        var type when type.IsSubclassOf(typeof(MulticastDelegate)) => method.Name is ".ctor" or "Invoke",
        { Namespace: "System.Collections" or "System.Collections.Generic" or "System.Collections.Immutable" } =>
            OfCollections.Contains(method.Name),
        var type => (type == typeof(Type) || type == typeof(RuntimeHelpers)) && OfRecords.Contains(method.Name),
    };
}
