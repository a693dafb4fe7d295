using System.Globalization;
using System.IO.Hashing;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Simulation.Bft;

/// <summary>Cheap signatures: a hash seeded with the signer. They cannot be forged because the adversary is given only its own members' signers.</summary>
internal sealed class SimulatedKeys(int members) : IVerifier
{
    public const ulong Client = 1000;

    /// <summary>A group of the first nodes, each with the key of its own number.</summary>
    public static BftGroup GroupOf(GroupId id, int members) => new(id, default, [.. Enumerable.Range(1, members).Select(node => new NodeId((ulong)node))], new SimulatedKeys(members));

    public static ISigner SignerOf(ulong owner) => new Signer(owner);

    public bool IsOfMember(NodeId member, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => member.Value - 1 < (ulong)members && Matches(member.Value, content, signature);

    public bool IsOfClient(ulong client, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => client == Client && Matches(client, content, signature);

    /// <summary>A new key is a number above the client's.</summary>
    public IPublicKey? ParseNewKey(string text) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong owner) && owner > Client ? new Signer(owner) : null;

    private static bool Matches(ulong owner, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => signature.SequenceEqual(XxHash3.Hash(content, (long)owner));

    private sealed class Signer(ulong owner) : ISigner, IPublicKey
    {
        public byte[] Sign(ReadOnlySpan<byte> content) => XxHash3.Hash(content, (long)owner);

        public bool Verify(ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => Matches(owner, content, signature);
    }
}
