using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>
/// Collects requests into frames of one connection. A frame stays open until <see cref="Flush"/>, or until it is full enough, so that
/// what is written between two flushes shares a header and a system call.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class ClientRequestBatch(FrameWriter frames)
{
    private const int RequestsField = 1;

    /// <summary>Appends a request whose operation is encoded already.</summary>
    /// <exception cref="Buffers.BufferLimitException">The request is longer than a frame may be.</exception>
    public void Add(in ClientRequest request)
    {
        int bytes = ProtoSize.Delimited(RequestsField, ProtoSize.Of<ClientRequest.Encoder, ClientRequest>(request));
        frames.Reserve(FrameKind.ClientRequests, bytes);
        ProtoEncoding.AppendField<ClientRequest.Encoder, ClientRequest>(frames.Output, RequestsField, request);
    }

    /// <summary>Appends a request of a kind that has its own encoder.</summary>
    /// <param name="envelope">The request; its operation is ignored.</param>
    /// <param name="operation">What it asks for.</param>
    internal void Add<TEncoder, TOperation>(in ClientRequest envelope, in TOperation operation)
        where TEncoder : IProtoEncoder<TOperation>
        where TOperation : allows ref struct
    {
        int bytes = ProtoSize.Of<TEncoder, TOperation>(operation);
        AddEnvelope(envelope, bytes);
        var writer = new ProtoWriter(frames.Output.GetSpan(Math.Max(bytes, 1)));
        TEncoder.Encode(ref writer, operation);
        frames.Output.Advance(bytes);
    }

    /// <summary>Appends a command; its payload goes from its owner's memory into the frame without a stop.</summary>
    /// <param name="envelope">The request; its operation is ignored.</param>
    /// <param name="command">What it asks for.</param>
    public void Add(in ClientRequest envelope, in CommandView command) => Add<StructEncoders, CommandView>(envelope, command);

    /// <summary>Closes the open frame, if any; what was added may be sent from here on.</summary>
    public void Flush() => frames.EndIfOpen();

    // The operation has the highest field number of a request, so it can be appended behind the rest.
    private void AddEnvelope(in ClientRequest envelope, int operationBytes)
    {
        var counter = default(ProtoCounter);
        ClientRequest.Encoder.EncodeEnvelope(ref counter, envelope);
        int requestBytes = counter.Bytes + ProtoSize.Delimited((int)envelope.Kind, operationBytes);
        int bytes = ProtoSize.Delimited(RequestsField, requestBytes);
        frames.Reserve(FrameKind.ClientRequests, bytes);

        var writer = new ProtoWriter(frames.Output.GetSpan(bytes));
        writer.Delimiter(RequestsField, requestBytes);
        ClientRequest.Encoder.EncodeEnvelope(ref writer, envelope);
        writer.Delimiter((int)envelope.Kind, operationBytes);
        frames.Output.Advance(writer.Position);
    }
}

/// <summary>
/// Collects responses into frames of one connection. A proof is written once per frame and shared by the responses that came under it:
/// a batch that commits together is acknowledged together.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class ClientResponseBatch(FrameWriter frames)
{
    private const int ProofsField = 1;
    private const int ResponsesField = 2;
    private const int ReferenceField = 8;

    // Room is reserved before the reference is known.
    private const int MaxReferenceBytes = 6;

    // A client handles a frame at a time. With one frame for all callers, they would move in step, and the client and the nodes would wait for each other.
    private const int MaxResponsesPerFrame = 128;

    private int _responses;
    private ReadOnlyMemory<byte> _lastProof;
    private uint _proofs;

    /// <summary>Appends a response.</summary>
    /// <param name="response">Its proof reference is ignored and given here.</param>
    /// <param name="proof">
    /// An encoded proof, or empty. It is recognized as the one written before by being the same memory, not by its content: encode it once.
    /// </param>
    /// <exception cref="Buffers.BufferLimitException">The response is longer than a frame may be.</exception>
    public void Add(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
    {
        ClientResponse numbered = response with { Proof = default };
        int bytes = ProtoSize.Of<StructEncoders, ClientResponse>(numbered);
        numbered.Proof = Reserve(bytes, proof);
        ProtoEncoding.AppendCounted<StructEncoders, ClientResponse>(frames.Output, ResponsesField, numbered, bytes + SizeOf(numbered.Proof));
    }

    /// <summary>As <see cref="Add"/>, for a response that was encoded without a proof reference. False if no frame can hold it.</summary>
    internal bool TryAddEncoded(ReadOnlySpan<byte> response, ReadOnlyMemory<byte> proof)
    {
        if (RoomFor(response.Length, proof) > frames.MaxBodyBytes)
        {
            return false;
        }

        ProofReference reference = Reserve(response.Length, proof);
        int length = SizeOf(reference) + response.Length;
        var writer = new ProtoWriter(frames.Output.GetSpan(ProtoSize.Delimited(ResponsesField, length)));
        writer.Delimiter(ResponsesField, length);
        writer.UInt64(ReferenceField, reference.Value);
        frames.Output.Advance(writer.Position);
        frames.Output.Write(response);
        return true;
    }

    /// <summary>Closes the open frame, if any; what was added may be sent from here on.</summary>
    public void Flush()
    {
        frames.EndIfOpen();
        _lastProof = default;
    }

    private static int SizeOf(ProofReference reference) => reference.IsNone ? 0 : ProtoSize.Tag(ReferenceField) + ProtoSize.Varint(reference.Value);

    private static int RoomFor(int responseBytes, ReadOnlyMemory<byte> proof) => proof.IsEmpty
        ? ProtoSize.Delimited(ResponsesField, responseBytes)
        : ProtoSize.Delimited(ResponsesField, responseBytes + MaxReferenceBytes) + ProtoSize.Delimited(ProofsField, proof.Length);

    /// <summary>Makes room for a response, in a frame that has its proof.</summary>
    private ProofReference Reserve(int responseBytes, ReadOnlyMemory<byte> proof)
    {
        if (_responses >= MaxResponsesPerFrame)
        {
            frames.EndIfOpen();
        }

        if (frames.Reserve(FrameKind.ClientResponses, RoomFor(responseBytes, proof)))
        {
            (_responses, _proofs, _lastProof) = (0, 0, default);
        }

        _responses++;
        return proof.IsEmpty ? default : Reference(proof);
    }

    private ProofReference Reference(ReadOnlyMemory<byte> proof)
    {
        if (_proofs == 0 || !proof.Equals(_lastProof))
        {
            int bytes = ProtoSize.Delimited(ProofsField, proof.Length);
            var writer = new ProtoWriter(frames.Output.GetSpan(bytes));
            writer.PresentBytes(ProofsField, proof.Span);
            frames.Output.Advance(bytes);
            _lastProof = proof;
            _proofs++;
        }

        return new ProofReference(_proofs);
    }
}
