using ActorPhysics.Analyzers.Code;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>An entity's class, with the handlers that the runtime's EntityType finds in it by reflection.</summary>
internal sealed class EntityClass(INamedTypeSymbol type, SourceCode code)
{
    public INamedTypeSymbol Type => type;

    /// <summary>Reflection does not return the private methods of a base class, and an abstract class is only ever a base.</summary>
    public IReadOnlyList<IMethodSymbol> Handlers { get; } = [.. type.AndBases()
        .SelectMany(each => each.GetMembers().OfType<IMethodSymbol>())
        .Where(HasHandlerName)
        .Where(method => method.DeclaredAccessibility != Accessibility.Private || (method.ContainingType.Is(type) && !type.IsAbstract))];

    /// <summary>The types that its visible handlers take.</summary>
    public IEnumerable<ITypeSymbol> Messages => Handlers.Where(each => !each.Parameters.IsEmpty).Select(each => each.Parameters[0].Type);

    /// <summary>Whether it can be registered, and is not just a base of entities.</summary>
    public bool IsConcrete => !type.IsAbstract && type.InstanceConstructors.Any(each => each.DeclaredAccessibility == Accessibility.Public);

    public static bool HasHandlerName(IMethodSymbol method) => method is { MethodKind: MethodKind.Ordinary, Name: "Handle" or "HandleAsync" };

    /// <summary>It and its subclasses in this compilation: what <c>this</c> may be in its code.</summary>
    public IEnumerable<EntityClass> AndSubclasses()
    {
        yield return this;
        foreach (INamedTypeSymbol subclass in code.Types.Where(each => each.BaseType?.Inherits(type) == true))
        {
            yield return new EntityClass(subclass, code);
        }
    }

    /// <summary>False only if it certainly has no handler for the message.</summary>
    public bool MayHandle(MessageType message) => MayHide(message) || Messages.Any(message.MayBe);

    public bool MayHandleSubclassOf(MessageType message) => !message.IsExact && (MayHide(message) || Messages.Any(message.MayBeSubclass));

    /// <summary>False only if it certainly has no handler for the answer to the request.</summary>
    /// <param name="answer">The full name of the generic record that holds the answer.</param>
    public bool MayHandleAnswer(string answer, MessageType request) => MayHide(request) || Messages.Any(each => each switch
    {
        INamedTypeSymbol { Arity: 2 } handled when handled.FullName() == answer => request.MayBe(handled.TypeArguments[0]),
        _ => !each.IsKnown(),
    });

    /// <summary>
    /// The compiler does not see the private and internal methods of a compiled class. Such a method can take the message only if that class's
    /// assembly knows the message's type, or gets it as a type argument.
    /// </summary>
    private bool MayHide(MessageType message) =>
        type.AndBases().TakeWhile(each => each.FullName() is not (EntityApi.Entity or EntityApi.Process)).Any(each =>
            each.TypeKind == TypeKind.Error
            || (each.DeclaringSyntaxReferences.IsEmpty && (each.IsGenericType || !code.Declares(message.Type))));
}
