using ActorPhysics.Core.Bft;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Bft;

/// <summary>What a member signs and verifies with.</summary>
/// <param name="MembersText">See <see cref="GroupKeys.MembersText"/>.</param>
internal sealed record MemberKeys(BftGroup Rules, ISigner Signer, string MembersText, Func<ulong, bool> HasClient)
{
    /// <exception cref="ArgumentException">A file cannot be read, or does not fit the settings.</exception>
    public static MemberKeys Load(NodeOptions options, GroupSettings group)
    {
        (GroupKeys keys, SigningKey own) = (GroupKeys.Load(group.PublicKeys!), SigningKey.Load(group.SigningKey!));
        string? objection =
            (keys.Cluster, keys.Group) != (options.Cluster.Id, group.Id) ? $"its public-keys are those of group {keys.Group.Value} in cluster '{keys.Cluster}'"
            : !keys.Members.SequenceEqual(options.MembersOf(group)) ? $"its public-keys name other members than its settings: {string.Join(", ", keys.Members)}"
            : !keys.KeysOf(options.Node.Id).Contains(own.PublicKey, StringComparer.Ordinal)
                ? $"its signing-key is not the one that public-keys lists for member {options.Node.Id.Value}. After a key change, 'actorphysics keys update' renews that file"
            : null;
        return objection is null ? new MemberKeys(keys.Rules, own, keys.MembersText, keys.HasClient) : throw new ArgumentException(objection);
    }
}
