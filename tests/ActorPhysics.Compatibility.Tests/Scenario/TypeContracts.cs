using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>
/// What the PublicAPI files do not record about public types. A line "T is X" is a promise that must stay. A line "T requires M" is a member that a user's
/// code must implement or set, and no new one may appear.
/// </summary>
internal static class TypeContracts
{
    public const string FileName = "type-contracts.txt";
    public const string Requires = " requires ";

    private const BindingFlags Members = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly string[] Libraries =
    [
        "Actors", "Akka", "Akka.TestKit", "AspNetCore", "Checking", "Client", "Contracts", "Core", "Effects", "Entities", "Entities.Http",
        "Hosting", "Http", "Node", "Protocol", "Receivers", "RocksDb", "Simulation", "Wire",
    ];

    public static string[] Describe() =>
        [.. Libraries.Select(library => Assembly.Load($"ActorPhysics.{library}"))
            .SelectMany(assembly => assembly.GetExportedTypes().Concat(assembly.GetForwardedTypes().Where(type => type.IsVisible)))
            .Where(IsForUsers)
            .SelectMany(Describe).Distinct().Order(StringComparer.Ordinal)];

    /// <summary>False for a type that is marked APINTERNAL, or lies in a type or an assembly that is.</summary>
    private static bool IsForUsers(Type type) => !type.IsDefined(typeof(ExperimentalAttribute))
        && (type.DeclaringType is { } outer ? IsForUsers(outer) : !type.Assembly.IsDefined(typeof(ExperimentalAttribute)));

    private static IEnumerable<string> Describe(Type type)
    {
        bool isInheritable = type.IsInterface || (!type.IsSealed && type.GetConstructors(Members).Any(each => each.IsPublic || each.IsFamily || each.IsFamilyOrAssembly));
        List<string> promises = [type.IsByRefLike ? "a ref struct" : type.IsValueType ? "a value type" : "a reference type"];
        if (isInheritable)
        {
            promises.Add("inheritable");
        }

        for (Type? parent = type.BaseType; type.IsClass && parent is not null && parent != typeof(object); parent = parent.BaseType)
        {
            promises.Add(parent.Name);
        }

        IEnumerable<Type> ownInterfaces = type.GetInterfaces().Except(type.BaseType?.GetInterfaces() ?? []);
        promises.AddRange(ownInterfaces.Where(each => each.IsVisible && IsForUsers(each)).Select(each => each.Name));
        Type[] implemented = type.IsInterface ? [type, .. type.GetInterfaces()] : isInheritable ? [type] : [];
        IEnumerable<string> duties = implemented.SelectMany(each => each.GetMethods(Members)).Where(method => method.IsAbstract)
            .Select(method => $"{method.Name}({string.Join(", ", method.GetParameters().Select(parameter => parameter.ParameterType.Name))})")
            .Concat(type.GetMembers().Where(member => member is not Type && member.IsDefined(typeof(RequiredMemberAttribute))).Select(member => member.Name));
        return [.. promises.Select(promise => $"{type.FullName} is {promise}"), .. duties.Select(duty => $"{type.FullName}{Requires}{duty}")];
    }
}
