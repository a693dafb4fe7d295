using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Testing;

namespace ActorPhysics.Architecture.Tests;

/// <summary>Our libraries run in applications of any culture. Most of our tests have none, so they would not show a dependence on it.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CultureRuleTests
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void No_library_compares_or_sorts_text_by_the_culture()
    {
        IEnumerable<Type> types = Directory.GetFiles(AppContext.BaseDirectory, "ActorPhysics.*.dll")
            .Select(file => Assembly.Load(Path.GetFileNameWithoutExtension(file)))
            .Except([typeof(CultureRuleTests).Assembly])
            .SelectMany(assembly => assembly.GetTypes());

        string found = string.Join('\n', types.SelectMany(UsesIn));

        Assert.True(found.Length == 0, $"Name an ordinal comparison or comparer:\n{found}");
    }

    [Fact]
    public void Each_kind_of_use_is_recognized() => Assert.Equal(Careless.Uses("a", ["b"]).Length, UsesIn(typeof(Careless)).Count());

    private static IEnumerable<string> UsesIn(Type type) =>
        from method in type.GetMembers(Declared).OfType<MethodBase>()
        from called in MethodCode.Of(method).Select(each => each.Member).OfType<MethodBase>()
        where UsesCulture(called)
        select $"{type}.{method.Name} calls {called.DeclaringType!.Name}.{called.Name}";

    private static bool UsesCulture(MethodBase called)
    {
        Type owner = called.DeclaringType!;
        Type[] parameters = [.. called.GetParameters().Select(each => each.ParameterType)];
        bool namesComparison = parameters.Any(each => each.Name is "StringComparison" or "CultureInfo" or "IComparer`1" or "Comparison`1");
        if (namesComparison || owner.Namespace?.StartsWith("System", StringComparison.Ordinal) != true)
        {
            return false;
        }

        Type[] arguments = called.IsGenericMethod ? called.GetGenericArguments() : owner.GenericTypeArguments;
        return called.Name switch
        {
            "ToLower" or "ToUpper" => true,
            "Compare" or "CompareTo" => HasText(owner),
            "StartsWith" or "EndsWith" or "IndexOf" or "LastIndexOf" => owner == typeof(string) && parameters[0] == typeof(string),
            "Order" or "OrderDescending" or "OrderBy" or "OrderByDescending" or "ThenBy" or "ThenByDescending"
                or "Min" or "Max" or "MinBy" or "MaxBy" => arguments is [.., var key] && HasText(key) && !ReturnsNumber(called),
            "Sort" or "BinarySearch" or "ToImmutableSortedSet" => arguments is [var item, ..] && HasText(item),
            "ToImmutableSortedDictionary" => HasText(arguments[^2]),
            ".ctor" or "Create" or "CreateRange" or "CreateBuilder" =>
                owner.Name.Contains("Sorted", StringComparison.Ordinal) && HasText(arguments[0]),
            _ => false,
        };
    }

    private static bool ReturnsNumber(MethodBase called) => called is MethodInfo { Name: "Min" or "Max", ReturnType.IsPrimitive: true };

    private static bool HasText(Type type) =>
        type == typeof(string) || (type.IsAssignableTo(typeof(ITuple)) && type.GenericTypeArguments.Any(HasText));

    private static class Careless
    {
        public static object?[] Uses(string text, string[] texts) =>
            [text.StartsWith(text), text.CompareTo(text), texts.Max(), texts.OrderBy(each => (1, each)), new SortedSet<string>()];
    }
}
