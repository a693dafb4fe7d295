using ActorPhysics.Analyzers.Code;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports a method that was meant as a handler, but that the runtime will not find. A method that anything calls is a helper.</summary>
internal sealed class HandlerNameCheck(EntityClass entity, SourceCode code, Findings findings)
{
    public void Run()
    {
        foreach (IMethodSymbol method in entity.Type.GetMembers().OfType<IMethodSymbol>().Where(HasNoOtherPurpose))
        {
            if (MessageType.Of(method.Parameters[0].Type, isExact: true, code) is { } message && !message.Type.IsIn("System")
                && RemedyFor(method, message.Type) is { } remedy
                && !entity.AndSubclasses().Any(each => each.MayHandle(message)) && !code.IsUsed(method))
            {
                findings.Add(EntityRules.NoHandler, method.Locations[0], $"{entity.Type.Name}.{method.Name}", message, remedy);
            }
        }
    }

    /// <summary>Whether they differ at most in case and in one letter that is added, missing, wrong, or swapped with the next.</summary>
    private static bool IsTypoOf(string name, string right)
    {
        string one = name.ToUpperInvariant();
        string other = right.ToUpperInvariant();
        int shorter = Math.Min(one.Length, other.Length);
        int start = Enumerable.Range(0, shorter).TakeWhile(i => one[i] == other[i]).Count();
        int end = Enumerable.Range(1, shorter - start).TakeWhile(i => one[one.Length - i] == other[other.Length - i]).Count();
        int differing = Math.Max(one.Length, other.Length) - start - end;
        return differing <= 1 || (differing == 2 && one.Length == other.Length && one[start] == other[start + 1] && one[start + 1] == other[start]);
    }

    /// <summary>A subclass in another project, an interface or an attribute may be the reason for a method that nothing here calls.</summary>
    private bool HasNoOtherPurpose(IMethodSymbol method) =>
        method is { MethodKind: MethodKind.Ordinary, Parameters.Length: 1, IsOverride: false, IsVirtual: false, IsAbstract: false }
        && (entity.Type.IsSealed || method.DeclaredAccessibility is Accessibility.Public or Accessibility.Internal or Accessibility.Private)
        && method.GetAttributes().IsEmpty
        && !entity.Type.AllInterfaces.Any(each => each.GetMembers(method.Name).Any());

    private string? RemedyFor(IMethodSymbol method, INamedTypeSymbol message)
    {
        if (EntityClass.HasHandlerName(method))
        {
            bool isHidden = entity.Type.IsAbstract && method.DeclaredAccessibility == Accessibility.Private;
            return isHidden ? "Make it protected, because a private method of a base class is no handler" : null;
        }

        string stem = method.NameWithoutAsync();
        bool isMisspelt = IsTypoOf(stem, "Handle") || IsTypoOf(method.Name, "HandleAsync");
        bool mayServeOthers = method.IsStatic || entity.Type.IsAbstract;
        return isMisspelt || (!mayServeOthers && (stem == $"Handle{message.Name}" || Answers(method, message)))
            ? "Name it Handle or HandleAsync"
            : null;
    }

    private bool Answers(IMethodSymbol method, INamedTypeSymbol request) => method.DeclaredAccessibility == Accessibility.Public
        && EntityApi.ReplyOf(method) is { } reply && EntityApi.RepliesOf(request).Any(declared => code.AreSame(declared, reply));
}
