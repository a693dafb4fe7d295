using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

internal static class OperationExtensions
{
    /// <summary>What may run when this runs, outermost first. That includes lambdas; a local function runs only where it is called.</summary>
    public static IEnumerable<IOperation> Walk(this IOperation root)
    {
        var pending = new Stack<IOperation>([root]);
        while (pending.Count > 0)
        {
            IOperation operation = pending.Pop();
            if (operation is ILocalFunctionOperation or INameOfOperation or IAttributeOperation)
            {
                continue;
            }

            yield return operation;
            foreach (IOperation child in operation.ChildOperations.Reverse())
            {
                pending.Push(child);
            }
        }
    }

    public static IEnumerable<IOperation> AndAncestors(this IOperation? operation)
    {
        for (; operation is not null; operation = operation.Parent)
        {
            yield return operation;
        }
    }

    public static IOperation Root(this IOperation operation) => operation.AndAncestors().Last();

    /// <summary>The body of the method, local function or lambda that holds this.</summary>
    public static IOperation Body(this IOperation operation) =>
        operation.AndAncestors().First(each => each.Parent is null or ILocalFunctionOperation or IAnonymousFunctionOperation);

    public static IOperation Unconverted(this IOperation operation)
    {
        while (operation is IConversionOperation conversion)
        {
            operation = conversion.Operand;
        }

        return operation;
    }

    /// <summary>Leaves out the implicit conversions that keep the object, such as boxing.</summary>
    public static IOperation WithoutUpcasts(this IOperation operation)
    {
        while (operation is IConversionOperation { Conversion: { IsImplicit: true, IsUserDefined: false, IsNumeric: false } } conversion)
        {
            operation = conversion.Operand;
        }

        return operation;
    }

    public static IOperation? Argument(this IInvocationOperation call, string parameter) =>
        call.Arguments.FirstOrDefault(argument => argument.Parameter?.Name == parameter)?.Value;

    /// <summary>The method that is called, or the member that is referenced.</summary>
    public static ISymbol? Member(this IOperation operation) => operation switch
    {
        IInvocationOperation call => call.TargetMethod,
        IObjectCreationOperation creation => creation.Constructor,
        IMemberReferenceOperation reference => reference.Member,
        _ => null,
    };

    /// <summary>What stands before the dot or the bracket.</summary>
    public static IOperation? Receiver(this IOperation operation) => operation switch
    {
        IInvocationOperation { TargetMethod.IsExtensionMethod: true, Instance: null } call => call.Arguments.FirstOrDefault()?.Value,
        IInvocationOperation call => call.Instance,
        IMemberReferenceOperation reference => reference.Instance,
        IArrayElementReferenceOperation element => element.ArrayReference,
        IImplicitIndexerReferenceOperation element => element.Instance,
        IConditionalAccessInstanceOperation => operation.AndAncestors()
            .Select(each => each.Parent is IConditionalAccessOperation access && access.WhenNotNull == each ? access.Operation : null).FirstOrDefault(each => each is not null),
        _ => null,
    };

    /// <summary>For <c>a.b[c].d</c>: itself, <c>a.b[c]</c>, <c>a.b</c> and <c>a</c>.</summary>
    public static IEnumerable<IOperation> AndReceivers(this IOperation? operation)
    {
        for (; operation is not null; operation = operation.Receiver())
        {
            yield return operation = operation.Unconverted();
        }
    }

    public static ISymbol? Variable(this IOperation operation) => operation switch
    {
        ILocalReferenceOperation local => local.Local,
        IParameterReferenceOperation parameter => parameter.Parameter,
        _ => null,
    };

    public static ISymbol? InitializedMember(this IOperation operation) => operation switch
    {
        IFieldInitializerOperation field => field.InitializedFields.FirstOrDefault(),
        IPropertyInitializerOperation property => property.InitializedProperties.FirstOrDefault(),
        _ => null,
    };

    /// <summary>The assignment or increment whose target this is, alone or in a tuple.</summary>
    public static IOperation? Assignment(this IOperation operation)
    {
        IOperation target = operation.AndAncestors().First(each => each.Parent is not (ITupleOperation or IDeclarationExpressionOperation));
        return target.Parent is IIncrementOrDecrementOperation || (target.Parent as IAssignmentOperation)?.Target == target ? target.Parent : null;
    }

    /// <summary>Whether it is assigned or incremented, and nothing else sees the value.</summary>
    public static bool IsOnlyAssigned(this IOperation operation) =>
        operation.Assignment() is ISimpleAssignmentOperation or IDeconstructionAssignmentOperation or { Parent: IExpressionStatementOperation };

    public static IAnonymousFunctionOperation? AsLambda(this IOperation operation) =>
        (operation.Unconverted() as IDelegateCreationOperation)?.Target as IAnonymousFunctionOperation;

    public static IEnumerable<IOperation> ReturnedValues(this IOperation body) =>
        body.Walk().OfType<IReturnOperation>().Where(each => each.Body() == body).Select(each => each.ReturnedValue).OfType<IOperation>();
}
