using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>Decides whether a static field or property can change after its type was initialized.</summary>
internal sealed class MutableStatics(SourceCode code)
{
    private readonly Dictionary<ISymbol, bool> _known = new(SymbolEqualityComparer.Default);

    /// <param name="writes">What a machine does through aliases and calls, which a search for the name does not find.</param>
    public bool CanChange(ISymbol shared, IEnumerable<Write> writes)
    {
        if (shared.IsMarkedNotState() || shared.HasAttribute("ThreadStaticAttribute") || shared.IsIn("System") || shared.IsIn("Microsoft"))
        {
            return false;
        }

        if (!_known.TryGetValue(shared, out bool canChange))
        {
            _known[shared] = canChange = IsOpenToAll(shared) || (code.Declares(shared) && code.ReferencesTo(shared).Any(IsChanged));
        }

        return canChange || writes.Any(write => write.Field.Is(shared) && IsLate(write.Site));
    }

    private static bool IsOpenToAll(ISymbol shared) => shared
        is IFieldSymbol { IsReadOnly: false, DeclaredAccessibility: Accessibility.Public }
        or IPropertySymbol { SetMethod.DeclaredAccessibility: Accessibility.Public };

    private static bool IsChanged(IOperation reference) => reference.AndAncestors().Any(site =>
        Mutations.Of(site).Any(mutation => mutation.Target.AndReceivers().TakeWhile(each => each is not IInvocationOperation).Contains(reference)) && IsLate(site));

    /// <summary>A static constructor and a lazy <c>??=</c> only initialize.</summary>
    private static bool IsLate(IOperation site) => site is not ICoalesceAssignmentOperation
        && site.SemanticModel?.GetEnclosingSymbol(site.Syntax.SpanStart) is not IMethodSymbol { MethodKind: MethodKind.StaticConstructor };
}
