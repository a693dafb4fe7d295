using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Wire.Outbox;

/// <summary>The HTTP headers that travel with an effect.</summary>
[Experimental("APINTERNAL")]
public static class EffectHeaders
{
    /// <summary>Names the effect: the same in every attempt, whoever makes it.</summary>
    public const string IdempotencyKey = "Idempotency-Key";

    /// <summary>Under whose authority it is delivered: a <c>FencingToken</c> as text.</summary>
    public const string FencingToken = "Fencing-Token";

    /// <summary>When the entry that emitted it was made, in milliseconds since 1970-01-01 UTC.</summary>
    public const string EmittedAt = "Effect-Emitted-At";

    /// <summary>An <see cref="ExternalizationProof"/> in Base64.</summary>
    public const string Certificate = "Externalization-Certificate";

    /// <summary>In a response: the key came with another request before, which may have been carried out.</summary>
    public const string KeyReused = "Idempotency-Key-Reused";

    /// <summary>In a response: it is the answer that the receiver keeps for the key, so it holds for every attempt.</summary>
    public const string Stored = "Idempotency-Stored";
}
