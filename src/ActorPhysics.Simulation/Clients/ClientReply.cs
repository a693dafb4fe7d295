using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Clients;

/// <summary>A response on its way, in the shipped encoding.</summary>
internal sealed record ClientReply(byte[] Response, ReadOnlyMemory<byte> Proof)
{
    // The encoding needs an id, and the receiver of such a reply sets its own.
    private static readonly RequestId AnyRequest = new(1);

    public static ClientReply Of(in ClientResponse response, ReadOnlyMemory<byte> proof) => new(ProtoEncoding.ToArray<ClientResponse.Encoder, ClientResponse>(response), proof);

    public static ClientReply Of(ResponseOutcome outcome, ReadOnlySpan<byte> result = default) => Of(new ClientResponse { RequestId = AnyRequest, Outcome = outcome, Result = result }, default);

    public ClientResponse Read() => ClientResponse.TryRead(Response, out ClientResponse response) ? response : throw new InvalidDataException("a response cannot be read");
}
