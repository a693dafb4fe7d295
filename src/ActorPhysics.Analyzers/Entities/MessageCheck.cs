using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports a message or an answer for which the entity certainly has no handler.</summary>
internal sealed class MessageCheck(SourceCode code, Findings findings)
{
    /// <summary>A quick test, because every call in the project comes here.</summary>
    public static bool Concerns(IInvocationOperation call) => call.TargetMethod.Name
        is "AskAsync" or "AnswerAsync" or "Send" or "SetTimer" or "SetTimerAt" or "SetCronTimer" or "Call" or "Ask" or "AskAll";

    public void Run(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        if ((call.Argument("request") ?? call.Argument("message") ?? call.Argument("answer") ?? call.Argument("requests")) is not { } argument)
        {
            return;
        }

        MessageType? message = method is { Name: "AskAll", Arity: 2 }
            ? MessageType.Of(method.TypeArguments[1], isExact: false, code)
            : MessageType.Of(argument, code);
        if (message is null)
        {
            return;
        }

        Location place = argument.Syntax.GetLocation();
        switch (call.Owner(), method.Name)
        {
            case (EntityApi.Ref or EntityApi.Http, "AskAsync"):
                RequireHandler(Named(EntityApi.GetBefore(call, code)?.TargetMethod.TypeArguments[0]), message, place);
                break;
            case (EntityApi.Tester, "AnswerAsync") when StepCheck.IsProcess(method.ContainingType.TypeArguments[0]):
                break;
            case (EntityApi.Tester, "AskAsync" or "AnswerAsync"):
                RequireHandler(Named(method.ContainingType.TypeArguments[0]), message, place);
                break;
            case (EntityApi.Entity, "Send") or (EntityApi.Process, "Ask"):
                RequireHandler(Named(method.TypeArguments[0]), message, place);
                break;
            case (EntityApi.Entity, "SetTimer" or "SetTimerAt" or "SetCronTimer"):
                RequireOwnHandler(Self(call), message, place);
                break;
            case (EntityApi.Entity, "Call"):
                RequireAnswerHandler(Self(call), EntityApi.Answer, message, place);
                break;
            case (EntityApi.Actions, "Ask" or "AskAll"):
                CheckAsk(call, message, place);
                break;
        }
    }

    private void CheckAsk(IInvocationOperation call, MessageType request, Location place)
    {
        EntityClass? asked = Named(call.TargetMethod.TypeArguments[0]);
        RequireHandler(asked, request, place);
        RequireAnswerHandler(Self(call), call.TargetMethod.Name == "Ask" ? EntityApi.Answer : EntityApi.Answers, request, place);
        if (EntityApi.RepliesOf(request.Type).Length == 0 && asked is not null && !asked.MayHandleSubclassOf(request))
        {
            findings.Add(EntityRules.Unanswered, place, "The entity", request, $"Let {request} implement IRequest<TReply>, or use Send");
        }
    }

    private void RequireHandler(EntityClass? entity, MessageType message, Location place)
    {
        if (entity is not null && !entity.MayHandle(message))
        {
            findings.Add(EntityRules.Unhandled, place, entity.Type.Name, message);
        }
    }

    private void RequireOwnHandler(EntityClass? self, MessageType message, Location place)
    {
        if (self is not null && !self.AndSubclasses().Any(each => each.MayHandle(message)))
        {
            findings.Add(EntityRules.Unhandled, place, self.Type.Name, message);
        }
    }

    private void RequireAnswerHandler(EntityClass? self, string answer, MessageType request, Location place)
    {
        if (self is not null && EntityApi.RepliesOf(request.Type).FirstOrDefault() is { } reply
            && !self.AndSubclasses().Any(each => each.MayHandleAnswer(answer, request)))
        {
            string remedy = $"Add a method Handle({answer.Split('.').Last()}<{request}, {reply.ShortName()}>) to it";
            findings.Add(EntityRules.Unanswered, place, self.Type.Name, request, remedy);
        }
    }

    /// <summary>The entity that makes the call. A class without any handler can only be the base of one.</summary>
    private EntityClass? Self(IInvocationOperation call)
    {
        // In base.SetTimer(…), the receiver has the type of the base.
        IOperation? receiver = call.Receiver()?.WithoutUpcasts();
        ITypeSymbol? type = receiver is IInstanceReferenceOperation
            ? call.SemanticModel?.GetEnclosingSymbol(call.Syntax.SpanStart, code.Cancellation)?.ContainingType
            : receiver?.Type;
        return Named(type) is { Handlers.Count: > 0 } self ? self : null;
    }

    private EntityClass? Named(ITypeSymbol? type) =>
        type is INamedTypeSymbol named && EntityApi.IsEntity(named) && new EntityClass(named, code) is { IsConcrete: true } entity ? entity : null;
}
