using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>Decides whether a loop's outcome depends on the order of its elements. Sums, searches for any match, and changes of each element by itself do not.</summary>
/// <param name="loop">A foreach statement, or the lambda of a ForEach call.</param>
/// <param name="listOrderMatters">Judges the uses of a local list that the loop fills.</param>
internal sealed class LoopOrder(IOperation loop, IOperation body, SourceCode code, Uses uses, Func<IReadOnlyList<IOperation>, bool> listOrderMatters)
{
    private readonly List<IOperation> _bodies = [body];
    private bool _leavesEarly;
    private bool _accumulates;

    public bool Matters()
    {
        for (int i = 0; i < _bodies.Count; i++)
        {
            if (_bodies[i].Walk().Any(DependsOnOrder))
            {
                return true;
            }
        }

        return _leavesEarly && _accumulates;
    }

    private bool DependsOnOrder(IOperation operation)
    {
        switch (operation)
        {
            case IReturnOperation { Kind: OperationKind.YieldReturn } yielded when yielded.Body() == loop.Body():
                return listOrderMatters(uses.After(yielded.ReturnedValue!) ?? []);
            case IReturnOperation exit when exit.Body() == loop.Body():
                _leavesEarly = true;
                return exit.ReturnedValue is { } result && VariesByElement(result);
            case IBranchOperation { BranchKind: BranchKind.Break } exit when exit.Target.Is((loop as ILoopOperation)?.ExitLabel):
                _leavesEarly = true;
                return false;
            case IInvocationOperation call when code.BodiesOf(call.TargetMethod) is { Count: > 0 } bodies:
                _bodies.AddRange([.. bodies.Except(_bodies)]);
                return false;
            case IInvocationOperation { TargetMethod.Name: var name } call when name == "Emit" || name.StartsWith("Write", StringComparison.Ordinal):
                return !Logging.IsLogCall(call);
            default:
                return Mutations.Of(operation).Any(mutation => !IsOfOneRound(mutation.Target) && DependsOnOrder(operation, mutation));
        }
    }

    private bool DependsOnOrder(IOperation site, Mutation mutation)
    {
        IOperation target = mutation.Target.Unconverted();
        if (site is ISimpleAssignmentOperation flag && !VariesByElement(flag.Value) && !VariesByElement(target) && !Mentions(flag.Value, target))
        {
            return false;
        }

        _accumulates = true;
        if (target.AndReceivers().Any(each => each is IPropertyReferenceOperation { Property.IsIndexer: true } or IArrayElementReferenceOperation && VariesByElement(each))
            && !mutation.IsInPlace)
        {
            return false;
        }

        return site switch
        {
            IInvocationOperation { TargetMethod.Name: "Remove" or "RemoveAll" or "Put" or "Delete" } => false,
            IInvocationOperation when HashOrder.IgnoresInsertionOrder(target.Type) => false,
            IInvocationOperation { TargetMethod.Name: "Add" or "AddRange" } when target is ILocalReferenceOperation list => listOrderMatters(uses.Reads(list.Local, list)),
            IIncrementOrDecrementOperation => IsReadElsewhere(target, site),
            ICompoundAssignmentOperation compound => !IsExact(compound.Type) || IsReadElsewhere(target, site),
            ISimpleAssignmentOperation assignment => !Commutes(assignment),
            IArgumentOperation => false,
            _ => true,
        };
    }

    private bool Commutes(ISimpleAssignmentOperation assignment) => assignment.Value.Unconverted() switch
    {
        IInvocationOperation { TargetMethod.Name: "Min" or "Max" or "Remove" } call => Mentions(call, assignment.Target),
        IInvocationOperation call when HashOrder.IgnoresInsertionOrder(call.Type) => Mentions(call, assignment.Target),
        IBinaryOperation { OperatorKind: not (BinaryOperatorKind.Divide or BinaryOperatorKind.Remainder) } sum when IsExact(sum.Type) && IsSame(sum.LeftOperand, assignment.Target) =>
            !IsReadElsewhere(assignment.Target, assignment),
        IWithOperation copy when IsSame(copy.Operand, assignment.Target) => copy.Initializer.Initializers.OfType<ISimpleAssignmentOperation>()
            .All(member => !VariesByElement(member.Value) || HashOrder.IgnoresInsertionOrder(member.Type) || (member.Value is IBinaryOperation && IsExact(member.Type))),

        // if (value > best) best = value;
        var value => assignment.AndAncestors().OfType<IConditionalOperation>().FirstOrDefault()?.Condition is IBinaryOperation test
            && ((IsSame(test.LeftOperand, value) && IsSame(test.RightOperand, assignment.Target)) || (IsSame(test.RightOperand, value) && IsSame(test.LeftOperand, assignment.Target))),
    };

    /// <summary>Floating point sums round differently in another order, and strings are joined in it.</summary>
    private static bool IsExact(ITypeSymbol? type) => type?.SpecialType is not (SpecialType.System_Double or SpecialType.System_Single or SpecialType.System_String);

    /// <summary>A running total that the loop reads is different in each order.</summary>
    private bool IsReadElsewhere(IOperation total, IOperation update) => update.Parent is not (IExpressionStatementOperation or IForLoopOperation) || update.Body().Walk()
        .Where(each => update.Body() != loop.Body() || body.Syntax.Span.Contains(each.Syntax.Span))
        .Any(each => IsSame(each, total) && !each.IsOnlyAssigned() && !each.AndAncestors().Contains(update) && !Logging.IsInLogCall(each));

    /// <summary>Whether the target belongs to the current element, or is a variable that lives for one round.</summary>
    private bool IsOfOneRound(IOperation target) => target.AndReceivers().Last() switch
    {
        IDeclarationExpressionOperation or IDiscardOperation => true,
        IInstanceReferenceOperation self => self.ReferenceKind == InstanceReferenceKind.ImplicitReceiver
            || !(self.Type is INamedTypeSymbol type && (Machine.IsMachine(type) || self.Type.Is(loop.SemanticModel?.GetEnclosingSymbol(loop.Syntax.SpanStart, code.Cancellation)?.ContainingType))),
        var root => IsVariableOfOneRound(root),
    };

    private bool IsVariableOfOneRound(IOperation operation) => code.StorageOf(operation) is null && operation.Variable() is { } variable
        && variable.Locations.Any(location => _bodies.Skip(1).Append(loop).Any(scope => scope.Syntax.SyntaxTree == location.SourceTree
            && (scope.Parent is ILocalFunctionOperation function ? function : scope).Syntax.Span.Contains(location.SourceSpan)));

    private bool VariesByElement(IOperation expression) => expression.Walk().Any(IsVariableOfOneRound);

    private static bool Mentions(IOperation expression, IOperation target) => expression.Walk().Any(each => IsSame(each, target));

    private static bool IsSame(IOperation left, IOperation right) => left.Unconverted().Syntax.IsEquivalentTo(right.Unconverted().Syntax, topLevel: false);
}
