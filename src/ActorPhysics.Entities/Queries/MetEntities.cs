using System.Collections.Immutable;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Remembers whom a loop over pages has met, for a query in which a match can move ahead of the reader. They would not fit into a token's text,
/// so they are attached to its string object, and are collected with that. See docs/design/queries.md.
/// </summary>
internal static class MetEntities
{
    private static readonly ConditionalWeakTable<string, ImmutableHashSet<UInt128>> ByToken = [];

    /// <summary>A hash takes less memory than the key.</summary>
    public static UInt128 HashOf(ByteString key) => XxHash128.HashToUInt128(key.Span);

    /// <summary>Returns a copy, so that a page can be asked for again. It is empty for a token that has come from elsewhere.</summary>
    public static ImmutableHashSet<UInt128>.Builder Before(string? token) =>
        (token is not null && ByToken.TryGetValue(token, out ImmutableHashSet<UInt128>? met) ? met : []).ToBuilder();

    public static void Attach(string token, ImmutableHashSet<UInt128>.Builder met) => ByToken.Add(token, met.ToImmutable());
}
