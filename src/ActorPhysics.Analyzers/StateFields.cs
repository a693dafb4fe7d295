using ActorPhysics.Analyzers.Checks;
using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers;

/// <summary>Tells a machine's state from its caches, scratch buffers and services. What Capture reads is state unless it is marked.</summary>
internal sealed class StateFields(Machine machine)
{
    private readonly Dictionary<ISymbol, bool> _known = new(SymbolEqualityComparer.Default);

    public bool Contains(ISymbol field)
    {
        if (!_known.TryGetValue(field, out bool isState))
        {
            _known[field] = isState = !field.IsStatic && !field.IsMarkedNotState() && (machine.Call("Capture")?.ReferencesTo(field).Any() == true
                || !(IsCache(field) || IsFilledByQuery(field) || IsClearedBeforeEachUse(field) || IsService(field)));
        }

        return isState;
    }

    /// <summary>Whether it is a <c>??=</c> of a private member with a value that follows from the state alone.</summary>
    public static bool IsLazyFill(IOperation site) => site is ICoalesceAssignmentOperation { Target: IMemberReferenceOperation { Member.DeclaredAccessibility: Accessibility.Private } }
        && !site.Walk().Any(each => ImpureMembers.RuleFor(each) is not null
            || (each.Variable() is { } variable && !SourceCode.IsPrimaryConstructor(variable.ContainingSymbol) && !site.Syntax.Span.Contains(variable.Locations.FirstOrDefault()?.SourceSpan ?? default)));

    private static bool IsCache(ISymbol field) => field.HasAttribute("JsonIgnoreAttribute") || field.IsNamedAsCache();

    private bool IsFilledByQuery(ISymbol field) => machine.Call("Query")?.Writes.Exists(write => write.Field.Is(field) && !write.IsInPlace && IsLazyFill(write.Site)) == true;

    private bool IsClearedBeforeEachUse(ISymbol field) => machine.Calls.Where(call => call.Name != "Restore").Select(call => call.ReferencesTo(field)).Where(uses => uses.Any())
        .All(uses => uses.First().Parent is IInvocationOperation { TargetMethod.Name: "Clear" } clear
            && clear.AndAncestors().OfType<IBlockOperation>().FirstOrDefault() is { } block
            && (uses.Skip(1).Any() || clear.Parent is IInvocationOperation) && uses.All(use => use.AndAncestors().Contains(block)));

    /// <summary>An object of the program's own that the constructor is given, and that outlives the machine.</summary>
    private bool IsService(ISymbol field) => field is IParameterSymbol parameter
        ? IsOwnClass(parameter.Type)
        : machine.Construction().SelectMany(part => part.Walk()).Any(each => each switch
        {
            ISymbolInitializerOperation initializer => field.Is(initializer.InitializedMember()) && IsGiven(initializer.Value),
            ISimpleAssignmentOperation assignment => field.Is(assignment.Target.Member()) && IsGiven(assignment.Value),
            _ => false,
        });

    private bool IsGiven(IOperation value) => value.Unconverted() is IParameterReferenceOperation { Parameter.Type: var type } && IsOwnClass(type);

    private bool IsOwnClass(ITypeSymbol type) => type is INamedTypeSymbol { IsReferenceType: true, IsRecord: false } && machine.Code.Declares(type);
}
