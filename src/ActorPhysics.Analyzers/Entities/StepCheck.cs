using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports the mistakes in a process that the runtime finds only once it runs that step, which may be weeks after its start.</summary>
internal sealed class StepCheck(SourceCode code, Findings findings)
{
    public static bool IsProcess(ITypeSymbol type) => (type as INamedTypeSymbol).AndBases().Any(each => each.FullName() == EntityApi.Process);

    public void Run(INamedTypeSymbol process)
    {
        foreach (IMethodSymbol method in process.GetMembers().OfType<IMethodSymbol>())
        {
            foreach (IInvocationOperation call in code.BodiesOf(method).SelectMany(body => body.Walk()).OfType<IInvocationOperation>())
            {
                CheckUse(call, isInStep: ReturnsStep(method));
                foreach (IArgumentOperation argument in call.Owner() == EntityApi.Process ? call.Arguments : [])
                {
                    CheckName(call, argument.Value.WithoutUpcasts());
                }
            }
        }
    }

    private static bool ReturnsStep(IMethodSymbol method) => method.ReturnType.FullName() == EntityApi.Step;

    private void CheckUse(IInvocationOperation call, bool isInStep)
    {
        if (ReturnsStep(call.TargetMethod) && call.Parent is IExpressionStatementOperation)
        {
            Report(call, $"The Step of {call.TargetMethod.Name} is dropped", isInStep ? "Return it" : "In a handler, call MoveTo(step)");
        }
        else if (isInStep && call.TargetMethod.Name == "MoveTo" && call.Owner() == EntityApi.Process)
        {
            Report(call, "MoveTo is for handlers", "In a step, return GoTo(step)");
        }
    }

    private void CheckName(IInvocationOperation call, IOperation argument)
    {
        if (((argument as IConversionOperation)?.Operand ?? argument) is not IDelegateCreationOperation { Target: var target })
        {
            return;
        }

        if (target is not IMethodReferenceOperation { Method: { MethodKind: MethodKind.Ordinary } method })
        {
            Report(argument, "Steps and conditions are stored by name", "Use a method of the process");
        }
        else if (MessageType.Of(call.Argument("request"), code) is { } request && !TakesAnswer(method, request))
        {
            string reply = EntityApi.RepliesOf(request.Type).FirstOrDefault()?.ShortName() ?? "TReply";
            Report(argument, $"{method.Name} cannot take the answer to {request}", $"Declare it as Step {method.Name}(Answer<{request}, {reply}>)");
        }
    }

    private static bool TakesAnswer(IMethodSymbol step, MessageType request) => ReturnsStep(step) && step.Parameters.Length == 1
        && step.Parameters[0].Type is INamedTypeSymbol { Arity: 2 } answer && answer.FullName() == EntityApi.Answer
        && request.MayBe(answer.TypeArguments[0]);

    private void Report(IOperation place, string mistake, string remedy) =>
        findings.Add(EntityRules.BadStep, place.Syntax.GetLocation(), mistake, remedy);
}
