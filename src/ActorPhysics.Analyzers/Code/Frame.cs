using System.Collections.Immutable;

namespace ActorPhysics.Analyzers.Code;

/// <summary>A body, with what its caller passed to it.</summary>
internal sealed record Frame(IOperation Body, Value This)
{
    public ImmutableDictionary<ISymbol, Value> Arguments { get; init; } = ImmutableDictionary.Create<ISymbol, Value>(SymbolEqualityComparer.Default);

    /// <summary>It runs in the constructor of another instance of the machine.</summary>
    public bool BuildsMachine { get; init; }

    public bool IsLike(Frame other) => This == other.This && BuildsMachine == other.BuildsMachine && Arguments.Count == other.Arguments.Count
        && Arguments.All(argument => other.Arguments.TryGetValue(argument.Key, out Value value) && value == argument.Value);
}
