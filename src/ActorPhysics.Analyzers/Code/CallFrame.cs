using System.Collections.Immutable;

namespace ActorPhysics.Analyzers.Code;

/// <summary>A body, with what its caller passed to it.</summary>
internal sealed record CallFrame(IOperation Body, CodeValue This)
{
    public ImmutableDictionary<ISymbol, CodeValue> Arguments { get; init; } =
        ImmutableDictionary.Create<ISymbol, CodeValue>(SymbolEqualityComparer.Default);

    /// <summary>It runs in the constructor of another instance of the machine.</summary>
    public bool BuildsMachine { get; init; }

    public bool IsLike(CallFrame other) => This == other.This && BuildsMachine == other.BuildsMachine && Arguments.Count == other.Arguments.Count
        && Arguments.All(argument => other.Arguments.TryGetValue(argument.Key, out CodeValue value) && value == argument.Value);
}
