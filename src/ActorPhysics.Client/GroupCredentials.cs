using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Client;

/// <summary>What a client needs for one Byzantine group.</summary>
/// <param name="PublicKeys">Name the group, and check its members' replies.</param>
/// <param name="SigningKey">The client's own. The members' public keys files must list it.</param>
public sealed record GroupCredentials(GroupKeys PublicKeys, SigningKey SigningKey);
