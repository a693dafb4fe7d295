using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Entities;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Json;

/// <summary>Finds the options that the loaded assemblies name with <see cref="StoredWithOptionsAttribute"/>. Thread-safe.</summary>
internal static class LibraryOptions
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConditionalWeakTable<Assembly, StoredWithOptionsAttribute[]> Declared = [];

    public static bool AreDeclaredFor(Type type) => DeclarationsOf(type).Any();

    /// <exception cref="NotSupportedException">The declaration is wrong, or there are two that differ.</exception>
    public static JsonTypeInfo ContractOf(Type type)
    {
        StoredWithOptionsAttribute[] all = [.. DeclarationsOf(type).DistinctBy(each => (each.Holder, each.Member))];
        string subject = $"[StoredWithOptions] gives {TypeShape.NameOf(type)} {string.Join(" and ", all.Select(NameOf))}";
        if (all is not [var only])
        {
            throw new NotSupportedException($"{subject}. Keep one of them.");
        }

        if (type == typeof(object) || (ScalarConverters.IsSimple(type) && !type.IsEnum))
        {
            throw new NotSupportedException($"{subject}, but its stored form is fixed. List only the library's own types.");
        }

        object? value = only.Holder.GetProperty(only.Member, Static)?.GetValue(null) ?? only.Holder.GetField(only.Member, Static)?.GetValue(null);
        if (value is not JsonSerializerOptions given)
        {
            throw new NotSupportedException($"{subject}, which is no static property or field that holds JsonSerializerOptions.");
        }

        var options = new JsonSerializerOptions(given);
        options.MakeReadOnly(populateMissingResolver: true);
        return options.GetTypeInfo(type);
    }

    /// <summary>What to write if the types in a layout that cannot be stored member by member are a library's.</summary>
    public static string RemedyFor(Layout root, Func<Type, bool> isRefused)
    {
        IEnumerable<Layout> held = root.Reach.Where(each => !IsOfLibrary(each.Shape.Type))
            .SelectMany(each => each.Members.Select(member => member.Value).OfType<Layout>().Concat(each.Items));
        Type[] types = [.. held.Prepend(root).Select(each => each.Shape.Type).Distinct().Where(IsOfLibrary).Where(isRefused)];
        Assembly? library = types.FirstOrDefault()?.Assembly;
        IEnumerable<string> names = types.Where(each => each.Assembly == library).Select(TypeShape.NameOf).DefaultIfEmpty("LibraryType");
        PropertyInfo? offered = null;
        _ = RoundTrip.Attempt(() => offered = library?.GetExportedTypes()
            .SelectMany(each => each.GetProperties(BindingFlags.Static | BindingFlags.Public))
            .FirstOrDefault(each => each.PropertyType == typeof(JsonSerializerOptions)));
        string holder = offered?.DeclaringType!.Name ?? "LibraryJson";
        return "To store a library's type through its own JSON options, write "
            + $"[assembly: StoredWithOptions(typeof({holder}), nameof({holder}.{offered?.Name ?? "Options"}), "
            + $"{string.Join(", ", names.Select(name => $"typeof({name})"))})].";
    }

    private static bool IsOfLibrary(Type type) => !type.IsArray && !TypeShape.IsBaseLibrary(type) && !RefersTo(type.Assembly, "ActorPhysics.");

    private static string NameOf(StoredWithOptionsAttribute declaration) => $"{declaration.Holder.Name}.{declaration.Member}";

    private static IEnumerable<StoredWithOptionsAttribute> DeclarationsOf(Type type) => AppDomain.CurrentDomain.GetAssemblies()
        .SelectMany(assembly => Declared.GetValue(assembly, ReadDeclarations))
        .Where(declaration => declaration.Types.Any(listed => Covers(listed, type)));

    private static bool Covers(Type listed, Type type) => type.IsAssignableTo(listed)
        || TypeShape.Lineage(type).Any(each => each.IsGenericType && each.GetGenericTypeDefinition() == listed);

    /// <summary>Reading attributes loads their assemblies, which a stranger may lack.</summary>
    private static StoredWithOptionsAttribute[] ReadDeclarations(Assembly assembly) =>
        RefersTo(assembly, "ActorPhysics.Contracts") ? [.. assembly.GetCustomAttributes<StoredWithOptionsAttribute>()] : [];

    private static bool RefersTo(Assembly assembly, string prefix) =>
        !assembly.IsDynamic && Array.Exists(assembly.GetReferencedAssemblies(), each => each.FullName.StartsWith(prefix, StringComparison.Ordinal));
}
