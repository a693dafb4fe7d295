using System.Collections.Immutable;
using System.Runtime.Serialization;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Akka.Messages;

/// <summary>
/// Encodes the direct link's batches without the generated messages, which take several objects for each item. Only responses with certificates
/// still go through those.
/// </summary>
internal readonly struct PeerBatchCodec : IProtoEncoder<PeerBatch>, IProtoEncoder<PeerCall>, IProtoEncoder<ResponseBatch>
{
    // The packed field proof_of has one zero for each response without a certificate.
    private static readonly byte[] NoProofs = new byte[4096];

    public static void Encode<TSink>(ref TSink sink, in PeerBatch message)
        where TSink : struct, IProtoSink, allows ref struct
    {
        sink.UInt64(Protos.PeerBatch.FromNodeFieldNumber, message.From.Value);
        sink.String(Protos.PeerBatch.ClusterFieldNumber, message.Cluster);
        sink.UInt64(Protos.PeerBatch.LoadDelayMsFieldNumber, (uint)message.LoadDelay.TotalMilliseconds);
        EncodeEach(ref sink, Protos.PeerBatch.LinesFieldNumber, message.Lines);
        EncodeEach(ref sink, Protos.PeerBatch.RequestsFieldNumber, message.Requests);
        foreach (PeerCall call in message.Calls)
        {
            if (call.Responses is { Responses: var all } && (all.Length > NoProofs.Length || all.Any(static each => !each.Proof.IsEmpty)))
            {
                sink.PresentBytes(Protos.PeerBatch.CallsFieldNumber, call.Encoded ??= PhysicsSerializer.Encode(call).ToByteArray());
            }
            else
            {
                sink.Message<PeerBatchCodec, PeerCall>(Protos.PeerBatch.CallsFieldNumber, call);
            }
        }

        sink.UInt64(Protos.PeerBatch.TakesCallsFieldNumber, message.TakesCalls ? 1UL : 0);
    }

    static void IProtoEncoder<PeerCall>.Encode<TSink>(ref TSink sink, in PeerCall message)
    {
        sink.Fixed64(Protos.PeerCall.LinkFieldNumber, message.Link);
        EncodeEach(ref sink, Protos.PeerCall.RequestsFieldNumber, message.Requests);
        if (message.Responses is { } responses)
        {
            sink.Message<PeerBatchCodec, ResponseBatch>(Protos.PeerCall.ResponsesFieldNumber, responses);
        }
    }

    static void IProtoEncoder<ResponseBatch>.Encode<TSink>(ref TSink sink, in ResponseBatch message)
    {
        foreach (NodeResponse each in message.Responses)
        {
            sink.PresentBytes(Protos.ResponseBatch.ResponsesFieldNumber, each.Response.Span);
        }

        sink.Bytes(Protos.ResponseBatch.ProofOfFieldNumber, NoProofs.AsSpan(0, message.Responses.Length));
        sink.UInt64(Protos.ResponseBatch.TakesBatchesFieldNumber, message.Responses is [{ TakesBatches: true }, ..] ? 1UL : 0);
    }

    /// <summary>The result refers to <paramref name="encoded"/>.</summary>
    /// <exception cref="SerializationException">The bytes are no call.</exception>
    /// <exception cref="InvalidProtocolBufferException">Its responses are malformed.</exception>
    public static PeerCall ReadCall(ReadOnlyMemory<byte> encoded)
    {
        var reader = new ProtoReader(encoded.Span);
        var requests = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(reader.Count(Protos.PeerCall.RequestsFieldNumber));
        ulong link = 0;
        ResponseBatch? responses = null;
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case Protos.PeerCall.LinkFieldNumber:
                    link = reader.Fixed64();
                    break;
                case Protos.PeerCall.RequestsFieldNumber:
                    requests.Add(Slice(ref reader, encoded));
                    break;
                case Protos.PeerCall.ResponsesFieldNumber:
                    responses = ReadResponses(Slice(ref reader, encoded));
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return reader.Failed ? throw new SerializationException("a call is malformed") : new PeerCall(link, requests.DrainToImmutable(), responses);
    }

    private static ResponseBatch ReadResponses(ReadOnlyMemory<byte> encoded)
    {
        var reader = new ProtoReader(encoded.Span);
        var responses = ImmutableArray.CreateBuilder<NodeResponse>(reader.Count(Protos.ResponseBatch.ResponsesFieldNumber));
        bool isPlain = reader.Count(Protos.ResponseBatch.ProofsFieldNumber) == 0;
        bool takesBatches = false;
        int withoutProof = 0;
        while (isPlain && reader.Next(out int field))
        {
            switch (field)
            {
                case Protos.ResponseBatch.ResponsesFieldNumber:
                    responses.Add(new NodeResponse(Slice(ref reader, encoded), Proof: default));
                    break;
                case Protos.ResponseBatch.TakesBatchesFieldNumber:
                    takesBatches = reader.Bool();
                    break;
                case Protos.ResponseBatch.ProofOfFieldNumber:
                    ReadOnlySpan<byte> places = reader.Bytes();
                    isPlain = !places.ContainsAnyExcept((byte)0);
                    withoutProof += places.Length;
                    break;
                default:
                    isPlain = false;
                    break;
            }
        }

        return isPlain && takesBatches && withoutProof == responses.Count && !reader.Failed
            ? new ResponseBatch(responses.DrainToImmutable())
            : PhysicsSerializer.ResponsesOf(Protos.ResponseBatch.Parser.ParseFrom(encoded.Span));
    }

    private static ReadOnlyMemory<byte> Slice(ref ProtoReader reader, ReadOnlyMemory<byte> encoded)
    {
        int length = reader.Bytes().Length;
        return encoded.Slice(reader.Position - length, length);
    }

    private static void EncodeEach<TSink>(ref TSink sink, int field, ImmutableArray<ReadOnlyMemory<byte>> items)
        where TSink : struct, IProtoSink, allows ref struct
    {
        foreach (ReadOnlyMemory<byte> item in items)
        {
            sink.PresentBytes(field, item.Span);
        }
    }
}
