using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>Reports a query that changes the state, and state that does not survive a snapshot.</summary>
internal sealed class StateCheck(Machine machine, Findings findings)
{
    public void Run()
    {
        foreach (Write write in machine.Call("Query")?.Writes.Where(write => machine.State.Contains(write.Field) && !(write.IsInPlace && StateFields.IsLazyFill(write.Site))) ?? [])
        {
            findings.Add(Rules.WriteInQuery, write.Site.Syntax.GetLocation(), machine.Type.Name, write.Field.Name);
        }

        if (machine.Type.IsAbstract || machine.Call("Capture") is not { } capture || machine.Call("Restore") is not { } restore)
        {
            return;
        }

        foreach (ISymbol field in machine.ChangedFields())
        {
            // An index that Restore rebuilds need not be captured.
            ISymbol[] holders = [field, .. Aliases(field)];
            if (holders.Any(holder => restore.ReferencesTo(holder).Any(reference => !IsReset(reference) && !IsSetFromEmptyMember(reference, capture))))
            {
                continue;
            }

            if (!capture.LosesSight && !holders.Any(holder => capture.ReferencesTo(holder).Any()))
            {
                findings.Add(Rules.NotCaptured, PlaceOf(field), machine.Type.Name, field.Name);
            }
            else if (!restore.LosesSight)
            {
                findings.Add(Rules.NotRestored, PlaceOf(field), machine.Type.Name, field.Name);
            }
        }
    }

    private Location PlaceOf(ISymbol field) => machine.Code.Declares(field) ? field.Locations[0] : machine.Type.Locations[0];

    private static bool IsReset(IOperation reference) => reference.Parent switch
    {
        IInvocationOperation { TargetMethod.Name: "Clear" } => true,

        // A constant under a condition may well be what the snapshot says.
        ISimpleAssignmentOperation assignment when assignment.Target == reference && assignment.Parent?.Parent?.Parent is null or IMethodBodyOperation => assignment.Value.Unconverted()
            is { ConstantValue.HasValue: true } or IDefaultValueOperation or ICollectionExpressionOperation { Elements.IsEmpty: true }
            or IObjectCreationOperation { Arguments.IsEmpty: true, Initializer: null },
        _ => false,
    };

    /// <summary>Whether it is assigned a member of the snapshot that Capture leaves at its default.</summary>
    private bool IsSetFromEmptyMember(IOperation reference, Trace capture)
    {
        if (reference.Parent is not ISimpleAssignmentOperation assignment || assignment.Target != reference
            || machine.Code.StorageOf(assignment.Value.Unconverted()) is not { IsStatic: false } member || capture.ReferencesTo(member).Any())
        {
            return false;
        }

        IObjectCreationOperation[] snapshots = [.. capture.Steps.Select(step => step.Operation).OfType<IObjectCreationOperation>().Where(each => member.ContainingType.Is(each.Type))];
        return snapshots.Length > 0 && !machine.Code.BodiesOf(member).Any(initializer => initializer.Walk().Any(each => each is IParameterReferenceOperation))
            && !snapshots.SelectMany(each => each.Arguments)
            .Any(argument => argument.Parameter?.Name == member.Name
                && argument is { ArgumentKind: ArgumentKind.Explicit, Value.ConstantValue.HasValue: false });
    }

    /// <summary>The fields that were built from the same object, as a view of a store is built from the store.</summary>
    private IEnumerable<ISymbol> Aliases(ISymbol field)
    {
        (ISymbol? Target, ISymbol[] Sources)[] settings = [.. machine.Construction().SelectMany(part => part.Walk()).Select(each => each switch
        {
            ISymbolInitializerOperation initializer => (initializer.InitializedMember(), SourcesOf(initializer.Value)),
            ISimpleAssignmentOperation assignment => (machine.Code.StorageOf(assignment.Target), SourcesOf(assignment.Value)),
            _ => (null, []),
        })];
        ISymbol[] sources = [field, .. settings.Where(setting => setting.Target.Is(field)).SelectMany(setting => setting.Sources)];
        return settings.Where(setting => setting.Sources.Any(source => sources.Any(source.Is))).Select(setting => setting.Target).OfType<ISymbol>().Concat(sources);
    }

    /// <summary>The objects that an expression uses whole, and may therefore keep.</summary>
    private ISymbol[] SourcesOf(IOperation value) => [.. value.Walk()
        .Where(each => each.Type is { IsReferenceType: true, SpecialType: SpecialType.None } && each.Parent is not IMemberReferenceOperation)
        .Select(each => each.Variable() ?? machine.Code.StorageOf(each)).OfType<ISymbol>().Where(source => !source.IsStatic)];
}
