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
                CheckChild(call);
                foreach (IArgumentOperation argument in call.Owner() == EntityApi.Process ? call.Arguments : [])
                {
                    CheckName(call, argument.Value.WithoutUpcasts(), isEach: argument.Parameter?.Name == "each");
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

    /// <summary>The private steps of a class in another assembly cannot be seen.</summary>
    private void CheckChild(IInvocationOperation call)
    {
        if (call.TargetMethod is not { Name: "Run" or "RunAll", Arity: 1 } run || call.Owner() != EntityApi.Process
            || run.TypeArguments[0] is not INamedTypeSymbol child || RequestOf(call) is not { } request)
        {
            return;
        }

        INamedTypeSymbol[] classes = [.. child.AndBases().TakeWhile(each => each.FullName() is not (EntityApi.Process or EntityApi.Entity))];
        bool mayStart = classes.Any(each => each.DeclaringSyntaxReferences.IsEmpty || each.GetMembers("Start").OfType<IMethodSymbol>()
            .Any(start => ReturnsStep(start) && start.Parameters.Length == 1 && request.MayBe(start.Parameters[0].Type)));
        if (!mayStart)
        {
            Report(call, $"{child.Name} cannot be started by {request}", $"Make it a process with Step Start({request} request)");
        }
    }

    private MessageType? RequestOf(IInvocationOperation call) => call.Argument("requests")?.WithoutUpcasts().Type switch
    {
        IArrayTypeSymbol array => MessageType.Of(array.ElementType, isExact: false, code),
        INamedTypeSymbol { Arity: 1 } list => MessageType.Of(list.TypeArguments[0], isExact: false, code),
        _ => MessageType.Of(call.Argument("request"), code),
    };

    private void CheckName(IInvocationOperation call, IOperation argument, bool isEach)
    {
        if (((argument as IConversionOperation)?.Operand ?? argument) is not IDelegateCreationOperation { Target: var target })
        {
            return;
        }

        if (target is not IMethodReferenceOperation { Method: { MethodKind: MethodKind.Ordinary } method })
        {
            Report(argument, "Steps and conditions are stored by name", "Use a method of the process");
        }
        else if (!isEach && call.Argument("each") is { ConstantValue.HasValue: false })
        {
            if (!ReturnsStep(method) || method.Parameters.Length > 0)
            {
                Report(argument, $"{method.Name} gets no answers, because 'each' takes them", $"Declare it as Step {method.Name}()");
            }
        }
        else if (RequestOf(call) is { } request)
        {
            CheckAnswer(argument, method, request, isEach, takesAll: !isEach && call.Argument("requests") is not null);
        }
    }

    private void CheckAnswer(IOperation argument, IMethodSymbol method, MessageType request, bool isEach, bool takesAll)
    {
        bool fits = (isEach ? EntityApi.ReplyOf(method) is null : ReturnsStep(method)) && method.Parameters.Length == 1
            && method.Parameters[0].Type is INamedTypeSymbol { Arity: 2 } answer
            && answer.FullName() == (takesAll ? EntityApi.Answers : EntityApi.Answer) && request.MayBe(answer.TypeArguments[0]);
        if (!fits)
        {
            string reply = EntityApi.RepliesOf(request.Type).FirstOrDefault()?.ShortName() ?? "TReply";
            string declaration = $"{(isEach ? "void" : "Step")} {method.Name}({(takesAll ? "Answers" : "Answer")}<{request}, {reply}>)";
            Report(argument, $"{method.Name} cannot take the answer to {request}", $"Declare it as {declaration}");
        }
    }

    private void Report(IOperation place, string mistake, string remedy) =>
        findings.Add(EntityRules.BadStep, place.Syntax.GetLocation(), mistake, remedy);
}
