namespace ActorPhysics.Analyzers.Code;

/// <summary>What is known about the object that an expression yields. The default is: nothing.</summary>
internal readonly record struct CodeValue
{
    public static CodeValue Machine => new() { IsMachine = true };

    /// <summary>It is the instance that the runtime called.</summary>
    public bool IsMachine { get; private init; }

    /// <summary>The field of the machine, or the static field, that leads to it.</summary>
    public ISymbol? Field { get; init; }

    /// <summary>It is a member or an element of what the field holds, at any depth.</summary>
    public bool IsNested { get; init; }

    /// <summary>It is a shallow copy: changing it is harmless, changing what it holds is not.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Its exact type, if its creation was seen.</summary>
    public INamedTypeSymbol? Created { get; init; }

    public bool IsKnown => this != default;

    public CodeValue Part => Field is null ? default : new CodeValue { Field = Field, IsNested = true };

    public CodeValue Copy => Field is null ? default : this with { IsCopy = true };
}
