using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

/// <summary>Follows a value forward through a local, a parameter or a return.</summary>
internal sealed class Uses(SourceCode code, IEnumerable<Trace> traces)
{
    private readonly ILookup<IOperation, IOperation> _callers = traces.SelectMany(trace => trace.Calls).Distinct().ToLookup(call => call.Body, call => call.Site);

    /// <summary>The expressions that yield the value again; null if its parent does not just pass it on.</summary>
    public IReadOnlyList<IOperation>? After(IOperation value) => value.Parent switch
    {
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation declarator } => Reads(declarator.Symbol, value),
        IAssignmentOperation { Target: ILocalReferenceOperation local } assignment when assignment.Value == value =>
            [.. Reads(local.Local, value).Where(read => !read.AndAncestors().Contains(assignment))],
        IArgumentOperation { Parameter: { } parameter, Parent: IInvocationOperation } when code.BodiesOf(parameter.ContainingSymbol) is { Count: 1 } bodies => Reads(parameter, bodies[0]),
        IReturnOperation when _callers.Contains(value.Body()) => [.. _callers[value.Body()]],
        _ => null,
    };

    public IReadOnlyList<IOperation> Reads(ISymbol variable, IOperation scope) => [.. code.ReferencesTo(variable, scope).Where(reference => !reference.IsOnlyAssigned())];
}
