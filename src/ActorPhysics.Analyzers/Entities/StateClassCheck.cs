using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports members of an entity's state, or of the classes in it, that lose data without an error.</summary>
internal sealed class StateClassCheck(SourceCode code, Findings findings)
{
    private readonly HashSet<ITypeSymbol> _seen = new(SymbolEqualityComparer.Default);

    public void Run(INamedTypeSymbol entity) =>
        Visit(entity.AndBases()
            .FirstOrDefault(each => each.Arity == 1 && each.FullName() == EntityApi.Entity)?.TypeArguments[0]);

    private static bool SortsStrings(ITypeSymbol? type) =>
        type is INamedTypeSymbol { Name: "SortedSet" or "SortedDictionary" or "SortedList" } sorted
        && sorted.IsIn("System.Collections.Generic")
        && sorted.TypeArguments[0].SpecialType == SpecialType.System_String;

    private static bool LacksComparer(IOperation value) => SortsStrings(value.Type) && value switch
    {
        IObjectCreationOperation creation => !creation.Arguments.Any(each => each.Parameter?.Name == "comparer"),
        _ => value is ICollectionExpressionOperation,
    };

    private static bool IsChangeableCollection(ITypeSymbol type) => type is IArrayTypeSymbol
        || (type is INamedTypeSymbol { TypeKind: TypeKind.Class } && type.IsIn("System.Collections.Generic"));

    private void Visit(ITypeSymbol? type)
    {
        if (type is IArrayTypeSymbol array)
        {
            Visit(array.ElementType);
        }

        if (type is not INamedTypeSymbol named || !_seen.Add(named))
        {
            return;
        }

        foreach (ITypeSymbol argument in named.TypeArguments)
        {
            Visit(argument);
        }

        if (code.Declares(named))
        {
            Visit(named.BaseType);
            CheckMembers(named);
        }
    }

    private void CheckMembers(INamedTypeSymbol type)
    {
        foreach (IFieldSymbol field in type.GetMembers().OfType<IFieldSymbol>().Where(each => !each.IsStatic))
        {
            ISymbol member = field.AssociatedSymbol ?? field;
            if (field.Type.FullName() == "System.Lazy")
            {
                CheckLazy(member, ((INamedTypeSymbol)field.Type).TypeArguments[0]);
            }
            else if (!member.HasAttribute("JsonIgnoreAttribute"))
            {
                Visit(field.Type);
            }
        }

        IEnumerable<IOperation> setUp = code.InitializersOf(type)
            .Concat(type.InstanceConstructors.SelectMany(code.BodiesOf));
        foreach (IOperation value in setUp.SelectMany(body => body.Walk()).Where(LacksComparer))
        {
            findings.Add(EntityRules.BadState, value.Syntax.GetLocation(),
                "This collection sorts by the node's culture, which takes some different strings for one and drops "
                    + "the second",
                "Create it with new(StringComparer.Ordinal)");
        }
    }

    private void CheckLazy(ISymbol member, ITypeSymbol value)
    {
        bool canChange = IsChangeableCollection(value) || (code.Declares(value)
            && value.GetMembers().OfType<IFieldSymbol>()
                .Any(field => field is { IsStatic: false, IsReadOnly: false }));
        if (canChange && !member.IsNamedAsCache() && !member.IsMarkedNotState())
        {
            findings.Add(EntityRules.BadState, member.Locations[0],
                $"'{member.Name}' is a Lazy, so what a handler puts into its value is not stored",
                "Keep the value in a plain field, or mark a cache [NotState]");
        }
    }
}
