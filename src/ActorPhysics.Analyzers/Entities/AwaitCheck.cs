using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports async work whose task is dropped, or that has none.</summary>
internal sealed class AwaitCheck(SourceCode code, Findings findings)
{
    public void Run(RepeatedCode body)
    {
        foreach (IOperation operation in body.Operations)
        {
            switch (operation)
            {
                case IArgumentOperation argument when argument.Value.AsLambda() is { Symbol: { IsAsync: true, ReturnsVoid: true } } lambda:
                    Report(body, lambda, "an async void lambda", "Use foreach or Task.WhenAll");
                    break;
                case IInvocationOperation { TargetMethod: { IsAsync: true, ReturnsVoid: true } method } when !EntityClass.HasHandlerName(method):
                    Report(body, operation, $"the async void method {method.Name}", "Let it return a Task, and await that");
                    break;
                case IInvocationOperation call when StartsTask(call) && IsDropped(call) && !Logging.IsLogCall(call):
                    Report(body, call, $"the task of {call.TargetMethod.Name}", "Await it");
                    break;
            }
        }
    }

    /// <summary>A generic method such as Dequeue returns a task that was begun elsewhere, and so does a method of a task in a variable.</summary>
    private static bool StartsTask(IInvocationOperation call) => IsAwaitable(call.Type)
        && (call.TargetMethod.MethodKind == MethodKind.DelegateInvoke || call.TargetMethod.OriginalDefinition.ReturnType is not ITypeParameterSymbol)
        && !call.AndReceivers().Any(each => each is not IInvocationOperation && IsAwaitable(each.Type));

    private static bool IsAwaitable(ITypeSymbol? type) => type is not null && (EntityApi.IsTask(type) || type.FullName()
        is "System.Runtime.CompilerServices.ConfiguredTaskAwaitable" or "System.Runtime.CompilerServices.ConfiguredValueTaskAwaitable");

    private bool IsDropped(IOperation task) => task.Parent switch
    {
        IExpressionStatementOperation => true,
        IConditionalAccessOperation access => access.WhenNotNull == task && IsDropped(access),
        ISimpleAssignmentOperation { Target: IDiscardOperation } discard => IsDropped(discard),
        IVariableInitializerOperation { Parent: IVariableDeclaratorOperation { Symbol: var local } } => !code.ReferencesTo(local, task).Any(),
        _ => false,
    };

    private void Report(RepeatedCode body, IOperation work, string what, string remedy) =>
        findings.Add(EntityRules.NotAwaited, work.Syntax.GetLocation(), body.Name, what, remedy);
}
