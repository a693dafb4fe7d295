using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>
/// Reports a value that is read before an await and written after it, in a handler whose tasks run side by side.
/// </summary>
internal sealed class LostUpdateCheck(Findings findings)
{
    public void Run(RepeatedCode body)
    {
        if (!body.Operations.Exists(JoinsTasks))
        {
            return;
        }

        foreach (IAssignmentOperation assignment in body.Operations.OfType<IAssignmentOperation>())
        {
            if (assignment.Target.Member() is { } member && ReadsBeforeAwait(assignment, member))
            {
                findings.Add(EntityRules.LostUpdate, assignment.Syntax.GetLocation(), body.Name, member.Name);
            }
        }
    }

    private static bool JoinsTasks(IOperation operation) => operation is IInvocationOperation call
        && call.TargetMethod.Name is "WhenAll" or "WhenAny" or "WhenEach" or "ForEachAsync" or "ForAsync"
        && call.TargetMethod.IsIn("System.Threading.Tasks");

    private static bool ReadsBeforeAwait(IAssignmentOperation assignment, ISymbol member)
    {
        // What a task of its own awaits does not hold up this assignment, and the join itself leaves no task running.
        IAwaitOperation? wait = assignment.Value.Walk().OfType<IAwaitOperation>()
            .FirstOrDefault(each => each.Body() == assignment.Body() && !JoinsTasks(each.Operation));
        return wait is not null && (assignment is ICompoundAssignmentOperation || assignment.Value.Walk().Any(read =>
            member.Is(read.Member()) && read.Syntax.Span.End <= wait.Syntax.SpanStart));
    }
}
