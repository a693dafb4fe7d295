using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>What the compiler knows about the class of a message. The runtime chooses the handler by the exact class.</summary>
internal sealed class MessageType(INamedTypeSymbol type, bool isExact, SourceCode code)
{
    public INamedTypeSymbol Type => type;

    /// <summary>Whether it cannot be of a subclass.</summary>
    public bool IsExact => isExact;

    /// <summary>Null if the expression's type says too little.</summary>
    public static MessageType? Of(IOperation? value, SourceCode code) => value is null
        ? null
        : Of(value.WithoutUpcasts().Type, isExact: value.WithoutUpcasts() is IObjectCreationOperation, code);

    /// <summary>Null if the type says too little.</summary>
    public static MessageType? Of(ITypeSymbol? type, bool isExact, SourceCode code) => type switch
    {
        INamedTypeSymbol { OriginalDefinition.SpecialType: SpecialType.System_Nullable_T } nullable => Of(nullable.TypeArguments[0], isExact, code),
        INamedTypeSymbol { IsAbstract: false, SpecialType: not SpecialType.System_Object } named when named.IsKnown() =>
            new MessageType(named, isExact || named.IsSealed, code),
        _ => null,
    };

    public bool MayBe(ITypeSymbol handled) => !handled.IsKnown() || code.AreSame(handled, type) || MayBeSubclass(handled);

    public bool MayBeSubclass(ITypeSymbol handled) => !isExact && handled.BaseType.AndBases().Any(each => code.AreSame(each, type));

    public override string ToString() => type.WithNullableAnnotation(NullableAnnotation.None).ShortName();
}
