using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports data that an entity keeps in a field or a static, where it is not stored.</summary>
internal sealed class FieldCheck(SourceCode code, Findings findings)
{
    private const string NewInstance = "each call gets a new instance of the entity";

    /// <summary>The runtime refuses these fields, whether or not a handler changes them.</summary>
    public void CheckDeclarations(INamedTypeSymbol entity)
    {
        foreach (IFieldSymbol field in entity.GetMembers().OfType<IFieldSymbol>().Where(each => each is { IsStatic: false, IsReadOnly: false }))
        {
            // The parameters of a primary constructor become fields that end in ">P".
            if (!field.Name.EndsWith(">P", StringComparison.Ordinal))
            {
                ISymbol member = field.AssociatedSymbol ?? field;
                findings.Add(EntityRules.Forgotten, member.Locations[0], member.Name, NewInstance, "Move it into the state, or make it readonly");
            }
        }
    }

    public void CheckChanges(RepeatedCode handler)
    {
        foreach (IOperation site in handler.Operations)
        {
            foreach (ISymbol storage in Mutations.Of(site).Select(RootOf).OfType<ISymbol>().Where(each => !IsDispensable(each, site)))
            {
                if (storage.IsStatic)
                {
                    Report(site, storage, "a static belongs to one process, and is not stored", "a cache or a counter");
                }
                else if (IsOwnCollection(storage))
                {
                    Report(site, storage, NewInstance, "a collection that serves one call");
                }
            }
        }
    }

    private static bool IsCollection(ITypeSymbol? type) => type is IArrayTypeSymbol || type?.IsIn("System.Collections") == true;

    private static ITypeSymbol? TypeOf(ISymbol storage) => (storage as IFieldSymbol)?.Type ?? (storage as IPropertySymbol)?.Type;

    private void Report(IOperation site, ISymbol storage, string reason, string exception) => findings.Add(
        EntityRules.Forgotten, site.Syntax.GetLocation(), storage.Name, reason, $"Move it into the state, or mark {exception} [NotState]");

    /// <summary>The static or the member of this instance with which the changed expression begins.</summary>
    private ISymbol? RootOf(Mutation mutation) => mutation.Target.AndReceivers()
        .TakeWhile(each => each is not IInvocationOperation)
        .Where(each => each is IMemberReferenceOperation
        {
            Instance: null or IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ContainingTypeInstance },
        })
        .Select(code.StorageOf)
        .FirstOrDefault(storage => storage is not null && code.Declares(storage));

    private bool IsDispensable(ISymbol storage, IOperation site) => storage.IsMarkedNotState() || storage.IsNamedAsCache()
        || storage.HasAttribute("ThreadStaticAttribute") || TypeOf(storage)?.IsIn("System.Threading") == true
        || (storage.IsStatic && IsLazyFill(storage, site));

    private bool IsLazyFill(ISymbol storage, IOperation site) => site switch
    {
        ICoalesceAssignmentOperation or IInvocationOperation { TargetMethod.Name: "GetOrAdd" } => true,
        IArgumentOperation { Parameter.ContainingSymbol.Name: "EnsureInitialized" } => true,
        _ => site.AndAncestors().OfType<IConditionalOperation>().Select(branch => branch.Condition.Walk()).Any(condition =>
            condition.Any(each => storage.Is(code.StorageOf(each))) && condition.Any(each => each.ConstantValue is { HasValue: true, Value: null })),
    };

    /// <summary>A collection that the constructor is given outlives the entity. A mutable field is reported where it is declared.</summary>
    private bool IsOwnCollection(ISymbol storage) => storage is IFieldSymbol { IsReadOnly: true } or IPropertySymbol { IsReadOnly: true }
        && IsCollection(TypeOf(storage))
        && InitialValuesOf(storage).Any(value => value.Unconverted()
            is IObjectCreationOperation or IArrayCreationOperation or ICollectionExpressionOperation);

    private IEnumerable<IOperation> InitialValuesOf(ISymbol storage)
    {
        IEnumerable<IOperation> assigned = storage.ContainingType.InstanceConstructors.SelectMany(code.BodiesOf).SelectMany(body => body.Walk())
            .OfType<ISimpleAssignmentOperation>()
            .Where(assignment => storage.Is(assignment.Target.Member()))
            .Select(assignment => assignment.Value);
        return code.BodiesOf(storage).OfType<ISymbolInitializerOperation>().Select(initializer => initializer.Value).Concat(assigned);
    }
}
