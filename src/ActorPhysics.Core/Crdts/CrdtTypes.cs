namespace ActorPhysics.Core.Crdts;

/// <summary>The names of the built-in replicated types (docs/engine/crdts.md).</summary>
internal static class CrdtTypes
{
    public const string GrowOnlyCounter = "gcounter";
    public const string Counter = "pncounter";
    public const string Flag = "ewflag";
    public const string GrowOnlySet = "gset";
    public const string Set = "orset";
    public const string Register = "lww";
    public const string MultiValueRegister = "mvregister";
    public const string Map = "map";
    public const string Escrow = "escrow";

    /// <summary>The type of an absent value, and of a request that fits several types.</summary>
    internal const string Any = "";

    /// <summary>Positions are stored: only append.</summary>
    internal static readonly string[] Numbered = [Any, GrowOnlyCounter, Counter, Flag, GrowOnlySet, Set, Register, MultiValueRegister, Map, Escrow];

    internal static bool IsBuiltIn(string type) => Array.IndexOf(Numbered, type) >= 0;
}

internal static class CrdtLimits
{
    /// <summary>For keys, fields, set elements and spend ids, in UTF-8.</summary>
    public const int MaxNameBytes = 1024;

    public const int MaxValueBytes = 1024 * 1024;
    public const int MaxDeltaBytes = MaxValueBytes + (64 * 1024);

    /// <summary>Fields below a key.</summary>
    public const int MaxDepth = 8;

    /// <summary>A read stops after the item with which it reaches this size.</summary>
    public const int PageBytes = 1024 * 1024;
}
