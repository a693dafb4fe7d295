namespace ActorPhysics.Analyzers.Code;

internal static class SymbolExtensions
{
    public static bool Is(this ISymbol? symbol, ISymbol? other) =>
        symbol is not null && SymbolEqualityComparer.Default.Equals(symbol.OriginalDefinition, other?.OriginalDefinition);

    public static string Namespace(this ISymbol symbol) => symbol.ContainingNamespace?.ToDisplayString() ?? "";

    /// <summary>The namespace and name, without type arguments.</summary>
    public static string FullName(this ITypeSymbol type) => $"{type.Namespace()}.{type.Name}";

    /// <summary>The name with its type arguments, as a program writes it.</summary>
    public static string ShortName(this ITypeSymbol type) => type.ToDisplayString(SymbolDisplayFormat.MinimallyQualifiedFormat);

    public static string NameWithoutAsync(this IMethodSymbol method) =>
        method.Name.EndsWith("Async", StringComparison.Ordinal) ? method.Name.Remove(method.Name.Length - "Async".Length) : method.Name;

    /// <summary>Whether neither it nor a part of it is a type parameter or unknown to the compiler.</summary>
    public static bool IsKnown(this ITypeSymbol type) => type switch
    {
        { TypeKind: TypeKind.Error or TypeKind.TypeParameter or TypeKind.Dynamic } => false,
        IArrayTypeSymbol array => array.ElementType.IsKnown(),
        INamedTypeSymbol named => named.TypeArguments.All(IsKnown) && named.ContainingType?.IsKnown() != false
            && named.AndBases().Concat(named.AllInterfaces).All(each => each.TypeKind != TypeKind.Error),
        _ => true,
    };

    public static bool IsNamedAsCache(this ISymbol symbol) => symbol.Name.IndexOf("cache", StringComparison.OrdinalIgnoreCase) >= 0
        || symbol.Name.IndexOf("scratch", StringComparison.OrdinalIgnoreCase) >= 0;

    public static bool IsIn(this ISymbol symbol, string root) =>
        symbol.Namespace() is var name && name.StartsWith(root, StringComparison.Ordinal) && (name.Length == root.Length || name[root.Length] == '.');

    public static bool HasAttribute(this ISymbol symbol, string name) => symbol.GetAttributes().Any(attribute => attribute.AttributeClass?.Name == name);

    public static bool IsMarkedNotState(this ISymbol symbol) => symbol.HasAttribute("NotStateAttribute") || (symbol is IPropertySymbol
        && symbol.ContainingType.GetMembers().OfType<IFieldSymbol>().Any(field => field.AssociatedSymbol.Is(symbol) && field.IsMarkedNotState()));

    public static IEnumerable<INamedTypeSymbol> AndBases(this INamedTypeSymbol? type)
    {
        for (; type is not null; type = type.BaseType)
        {
            yield return type;
        }
    }

    public static bool Inherits(this INamedTypeSymbol type, ITypeSymbol? other) => type.AndBases().Concat(type.AllInterfaces).Any(each => each.Is(other));

    /// <summary>The method that a virtual call runs on an instance of this type.</summary>
    public static IMethodSymbol Implementation(this INamedTypeSymbol type, IMethodSymbol method)
    {
        if (method.ContainingType.TypeKind == TypeKind.Interface)
        {
            method = type.AllInterfaces.Where(each => each.Is(method.ContainingType)).SelectMany(each => each.GetMembers(method.Name)).Where(each => each.Is(method))
                .Select(type.FindImplementationForInterfaceMember).OfType<IMethodSymbol>().FirstOrDefault() ?? method;
        }

        return type.AndBases().SelectMany(each => each.GetMembers(method.Name)).OfType<IMethodSymbol>().FirstOrDefault(each => Overrides(each, method)) ?? method;
    }

    private static bool Overrides(IMethodSymbol? method, IMethodSymbol other) => method is not null && (method.Is(other) || Overrides(method.OverriddenMethod, other));
}
