using System.IO.Hashing;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Bft;

namespace ActorPhysics.Simulation.Bft;

/// <summary>Cheap signatures: a hash seeded with the signer. They cannot be forged because the adversary is given only its own members' signers.</summary>
internal sealed class SimulatedKeys(int members) : IVerifier
{
    public const ulong Client = 1000;

    public static ISigner SignerOf(ulong owner) => new Signer(owner);

    public bool IsOfMember(NodeId member, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => member.Value - 1 < (ulong)members && Matches(member.Value, content, signature);

    public bool IsOfClient(ulong client, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => client == Client && Matches(client, content, signature);

    private static bool Matches(ulong owner, ReadOnlySpan<byte> content, ReadOnlySpan<byte> signature) => signature.SequenceEqual(XxHash3.Hash(content, (long)owner));

    private sealed class Signer(ulong owner) : ISigner
    {
        public byte[] Sign(ReadOnlySpan<byte> content) => XxHash3.Hash(content, (long)owner);
    }
}
