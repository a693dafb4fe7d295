using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>
/// A handler or the body of a transaction, with the methods of its own class that it calls. Other classes are not read: a service may well fill a
/// cache, or post a query.
/// </summary>
internal sealed class RepeatedCode
{
    private const string TransactionName = "The body of a transaction";

    private RepeatedCode(string name, INamedTypeSymbol? owner, IEnumerable<IOperation> bodies, SourceCode code)
    {
        Name = name;
        var pending = new Queue<IOperation>(bodies);
        HashSet<IOperation> seen = [.. pending];
        while (pending.Count > 0)
        {
            code.Cancellation.ThrowIfCancellationRequested();
            foreach (IOperation operation in pending.Dequeue().Walk())
            {
                Operations.Add(operation);
                foreach (IOperation body in code.BodiesOf(OwnCallee(operation, owner)).Where(seen.Add))
                {
                    pending.Enqueue(body);
                }
            }
        }
    }

    /// <summary>The subject of a message.</summary>
    public string Name { get; }

    public bool IsTransaction => Name == TransactionName;

    public List<IOperation> Operations { get; } = [];

    public static RepeatedCode OfHandler(INamedTypeSymbol entity, IMethodSymbol handler, SourceCode code) =>
        new($"A handler of {entity.Name}", entity, code.BodiesOf(handler), code);

    /// <param name="transact">A call of TransactAsync.</param>
    public static RepeatedCode OfTransaction(IInvocationOperation transact, SourceCode code)
    {
        IOperation? body = transact.Argument("body") is { } argument ? code.Origin(argument) as IDelegateCreationOperation : null;
        ISymbol? caller = transact.SemanticModel?.GetEnclosingSymbol(transact.Syntax.SpanStart, code.Cancellation);
        IEnumerable<IOperation> bodies = body?.AsLambda() is { } lambda ? [lambda] : LocalFunctionIn(body, code);
        return new RepeatedCode(TransactionName, caller?.ContainingType, bodies, code);
    }

    /// <param name="method">One that <see cref="NeedsTransaction"/>.</param>
    public static RepeatedCode OfTransaction(IMethodSymbol method, SourceCode code) =>
        new(TransactionName, method.ContainingType, code.BodiesOf(method), code);

    /// <summary>Only the body of a transaction has an EntityTransaction to pass.</summary>
    public static bool NeedsTransaction(IMethodSymbol method) =>
        method.MethodKind == MethodKind.Ordinary && method.Parameters.Any(IsTransactionParameter) && !MayLackTransaction(method);

    private static IEnumerable<IOperation> LocalFunctionIn(IOperation? body, SourceCode code) =>
        body is IDelegateCreationOperation { Target: IMethodReferenceOperation { Method: { MethodKind: MethodKind.LocalFunction } function } }
            && !MayLackTransaction(function) ? code.BodiesOf(function) : [];

    /// <summary>Such a method does one thing in a transaction, and another outside.</summary>
    private static bool MayLackTransaction(IMethodSymbol method) => method.Parameters.Any(parameter =>
        IsTransactionParameter(parameter) && (parameter.IsOptional || parameter.NullableAnnotation == NullableAnnotation.Annotated));

    private static bool IsTransactionParameter(IParameterSymbol parameter) =>
        parameter.Type.Name == "EntityTransaction" && parameter.Type.FullName() == EntityApi.Transaction;

    private static IMethodSymbol? OwnCallee(IOperation operation, INamedTypeSymbol? owner)
    {
        IMethodSymbol? method = operation.Member() switch
        {
            IPropertySymbol property => operation.Assignment() is null ? property.GetMethod : property.SetMethod,
            var member => member as IMethodSymbol,
        };
        if (method is null || owner is null || MayLackTransaction(method) || !owner.AndBases().Any(each => each.Is(method.ContainingType)))
        {
            return null;
        }

        return operation is IInvocationOperation { IsVirtual: true } ? owner.Implementation(method) : method;
    }
}
