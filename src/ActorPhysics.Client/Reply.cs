using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>A result, with its place in the log and its certificate.</summary>
/// <param name="Result">The state machine's result or answer.</param>
/// <param name="Coordinate">Where a command took effect; <c>default</c> for reads.</param>
/// <param name="Ordinal">The command's place within that entry.</param>
/// <param name="Frontier">The frontier consulted: C for writes and for strong and lease reads, E for weak writes, A otherwise.</param>
/// <param name="Level">How consistent the answer is, as the node states it.</param>
/// <param name="EncodedProof">The certificate and what ties it to the coordinate, as sent; empty when the level has none.</param>
/// <param name="KnownLagEntries">How far the frontier is known to lie behind the commit frontier.</param>
public readonly record struct Reply<T>(
    T Result,
    Coordinate Coordinate,
    EntryOrdinal Ordinal,
    Coordinate Frontier,
    ConsistencyLevel Level,
    ReadOnlyMemory<byte> EncodedProof,
    ulong KnownLagEntries)
{
    /// <summary>In a causal session: its token, which covers this reply. Null outside one.</summary>
    public CausalToken? Token { get; init; }

    /// <summary>For a bounded read: the answer has every write that was acknowledged this long before the read began. Null for other levels.</summary>
    public TimeSpan? ProofAge => ProofAgeMs == 0 ? null : TimeSpan.FromMilliseconds(ProofAgeMs);

    internal ulong ProofAgeMs { get; init; }

    /// <summary>For a command or a call to an entity: whether another copy of it was never answered, and may still run.</summary>
    internal bool HasOpenAttempts { get; init; }

    /// <summary>Verifies the reply's commit or read certificate. Returns null if it is absent or invalid.</summary>
    /// <param name="configuration">The group's configuration, for instance from <see cref="ActorPhysicsClient.StatusAsync"/>.</param>
    public Certificate? TryProve(GroupConfiguration configuration) =>
        (Certificate?)ProofCodec.ProveRead(EncodedProof.Span, configuration) ?? ProofCodec.ProveCommit(EncodedProof.Span, configuration)?.Certificate;

    /// <summary>Whether the answer's own proof shows that its coordinate is on the trunk.</summary>
    public bool ProvesItsCommit(GroupConfiguration configuration) =>
        ProofCodec.ProveCommit(EncodedProof.Span, configuration) is { } proof && proof.Covers(Coordinate);

    /// <summary>Returns a copy of the reply with another result.</summary>
    public Reply<TOther> With<TOther>(TOther result) =>
        new(result, Coordinate, Ordinal, Frontier, Level, EncodedProof, KnownLagEntries) { Token = Token, ProofAgeMs = ProofAgeMs };
}
