using ActorPhysics.Analyzers.Code;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports the methods that the runtime's Handler refuses.</summary>
internal sealed class HandlerSignatureCheck(EntityClass entity, SourceCode code, Findings findings)
{
    public void Run()
    {
        IMethodSymbol[] declared = [.. entity.Handlers.Where(handler => handler.ContainingType.Is(entity.Type))];
        for (int i = 0; i < declared.Length; i++)
        {
            IMethodSymbol handler = declared[i];
            if ((RemedyForShape(handler) ?? RemedyForReply(handler) ?? RemedyForTwin(handler, declared.Take(i))) is { } remedy)
            {
                findings.Add(EntityRules.BadHandler, handler.Locations[0], $"{entity.Type.Name}.{handler.Name}", remedy);
            }
        }
    }

    private static string? RemedyForShape(IMethodSymbol handler) => handler switch
    {
        { Parameters.Length: not 1 } => "Give it the message as its only parameter, and no cancellation token. If it is a helper, rename it",
        { IsGenericMethod: true } => "Write one handler for each type of message. If it is a helper, rename it",
        _ when handler.Parameters[0].RefKind != RefKind.None => "Take the message without ref, in or out",
        _ when handler.Parameters[0].Type is { IsAbstract: true } message =>
            $"Write one handler for each concrete type of {message.ShortName()}. If it is a helper, rename it",
        { IsAsync: true, ReturnsVoid: true } => "Return a Task in place of async void",
        _ => null,
    };

    private static string? RemedyForTwin(IMethodSymbol handler, IEnumerable<IMethodSymbol> earlier)
    {
        // The runtime tells messages apart by their names, without namespaces.
        ITypeSymbol message = handler.Parameters[0].Type;
        return message.IsKnown() && earlier.Any(other => other.Parameters.Length == 1 && other.Parameters[0].Type.ShortName() == message.ShortName())
            ? $"Another handler takes a message named {message.ShortName()}. Remove one of them, or rename one message"
            : null;
    }

    private string? RemedyForReply(IMethodSymbol handler)
    {
        ITypeSymbol message = handler.Parameters[0].Type;
        ITypeSymbol[] declared = EntityApi.RepliesOf(message);
        ITypeSymbol? reply = EntityApi.ReplyOf(handler);
        if (!message.IsKnown() || !handler.ReturnType.IsKnown() || !declared.All(each => each.IsKnown()))
        {
            return null;
        }

        if (declared.Length == 0)
        {
            return reply is null ? null : $"Let {message.ShortName()} implement IRequest<{reply.ShortName()}>, or return nothing";
        }

        return reply is not null && declared.Any(each => code.AreSame(each, reply))
            ? null
            : $"Return {declared[0].ShortName()}, as {message.ShortName()} declares";
    }
}
