using System.Collections.Immutable;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Hosting.Configuration;

/// <summary>In the order read, consume, write, admin, each role includes those before it. The numbers do not give that order.</summary>
public enum AccessRole
{
    Read,
    Write,
    Admin,

    /// <summary>Reads, and opens and commits named consumers of streams.</summary>
    Consume,
}

/// <summary>
/// What clients may do. With TLS, a client needs a grant. Without it, every local process may do everything.
/// </summary>
public sealed record AccessSettings
{
    [ElementDefaults("grant-defaults")]
    public ImmutableArray<AccessGrant> Grants { get; init; } = [];
}

/// <summary>Gives a client a role in one space, in one group or, if neither is named, in the whole cluster.</summary>
public sealed record AccessGrant
{
    /// <summary>A name in the client's certificate, or <c>*</c> for every client that may connect.</summary>
    public required string Client { get; init; }

    public required AccessRole Role { get; init; }

    [Identifier]
    public string? Space { get; init; }

    /// <summary>The name of one of <see cref="NodeOptions.Groups"/>.</summary>
    [Identifier]
    public string? Group { get; init; }
}
