using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>
/// Reports an entity's id that is drawn anew in each repeat of a request, an event or a call. The repeat would reach
/// another entity, which has never seen the key.
/// </summary>
internal sealed class FreshIdCheck(SourceCode code, Findings findings)
{
    private const string InRoute = "Use http.RepeatableId(), where http is the HttpContext";
    private const string InWork = "Make the id from the event's Id and Number, or from the call's idempotency key";

    /// <param name="get">A call of a method named Get.</param>
    public void Run(IInvocationOperation get)
    {
        if (get.Owner() is EntityApi.Client or EntityApi.Transaction
            && get.Argument("id") is { } id
            && FindNewGuid(id) is { } drawn
            && FindRemedy(get) is { } remedy)
        {
            findings.Add(EntityRules.FreshId, drawn.Syntax.GetLocation(), remedy);
        }
    }

    private static bool IsNewGuid(IOperation operation) =>
        operation is IInvocationOperation { TargetMethod.Name: "NewGuid" or "CreateVersion7" } call
        && call.Owner() == "System.Guid";

    private static bool IsRouteMethod(IMethodSymbol method) =>
        method.Name is "Map" or "MapMethods" or "MapPost" or "MapPut" or "MapPatch" or "MapDelete"
        && method.IsIn("Microsoft.AspNetCore");

    private static bool IsWorkMethod(IMethodSymbol method) =>
        method.Name is "AddEventConsumer" or "ConsumeAsync" or "AddService" && method.IsIn("ActorPhysics");

    private static bool IsController(INamedTypeSymbol? type) =>
        type.AndBases().Any(each => each.FullName()
            is "Microsoft.AspNetCore.Mvc.ControllerBase" or "Microsoft.AspNetCore.Mvc.RazorPages.PageModel");

    /// <summary>Null unless the code runs in work that can be repeated.</summary>
    private string? FindRemedy(IInvocationOperation get)
    {
        IMethodSymbol[] takers =
            [.. get.AndAncestors().OfType<IAnonymousFunctionOperation>().Select(TakerOf).OfType<IMethodSymbol>()];
        ISymbol? member = get.SemanticModel?.GetEnclosingSymbol(get.Syntax.SpanStart, code.Cancellation);
        if (member is IMethodSymbol { MethodKind: MethodKind.Ordinary or MethodKind.LocalFunction } method)
        {
            IEnumerable<IOperation> uses = code.ReferencesTo(method).OfType<IMethodReferenceOperation>();
            takers = [.. takers, .. uses.Select(TakerOf).OfType<IMethodSymbol>()];
        }

        if (takers.Any(IsWorkMethod))
        {
            return InWork;
        }

        return takers.Any(IsRouteMethod) || IsController(member?.ContainingType) ? InRoute : null;
    }

    /// <summary>The method to which a function is passed.</summary>
    private static IMethodSymbol? TakerOf(IOperation function) =>
        (function.AndAncestors().Skip(1)
            .FirstOrDefault(each => each is not (IDelegateCreationOperation or IConversionOperation))
            as IArgumentOperation)?.Parameter?.ContainingSymbol as IMethodSymbol;

    private IOperation? FindNewGuid(IOperation value) => value.Walk()
        .Select(part => part is ILocalReferenceOperation && code.Origin(part) is var origin && origin != part
            ? FindNewGuid(origin)
            : part)
        .FirstOrDefault(part => part is not null && IsNewGuid(part));
}
