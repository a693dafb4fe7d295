using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>One client's TCP connection. It decodes requests and batches responses into frames.</summary>
internal sealed class ClientConnection(Connection link, IRequestSink sink, PeerConnections peers) : Requester, IConnectionHandler
{
    private const int MaxAnswerWindowBytes = 8 * 1024 * 1024;
    private const long MaxOverflowBytes = 256 * 1024 * 1024;

    private readonly ClientResponseBatch _responses = new(link.Frames);

    // Responses that found the output full and cannot be made again. No request is read while there are any.
    private readonly Queue<(byte[] Response, ReadOnlyMemory<byte> Proof)> _overflow = new();
    private long _overflowBytes;
    private Action? _afterOverflow;
    private int _pauses;

    public override int AnswerWindowBytes => Math.Min(peers.Options.OutgoingBufferBytes / 4, MaxAnswerWindowBytes);

    public void FrameArrived(Connection connection, in Frame frame)
    {
        switch (frame.Kind)
        {
            case FrameKind.ClientRequests:
                var requests = new ClientRequestBatchReader(frame.Body.Span);
                while (connection.IsOpen && requests.TryNext(out ClientRequest request))
                {
                    sink.Accept(this, request);
                }

                if (requests.Failed)
                {
                    connection.Close(CloseReason.Malformed("the frame's body holds no client requests"));
                }

                break;
            case FrameKind.KeepAlive or FrameKind.Goodbye:
                break;
            default:
                connection.Close(CloseReason.Malformed($"a client may not send frames of kind {frame.Kind}"));
                break;
        }
    }

    public void OutputDrained(Connection connection)
    {
        if (_overflow.Count == 0)
        {
            return;
        }

        while (_overflow.Count > 0 && link.TryBeginSend() == SendResult.Accepted)
        {
            (byte[] encoded, ReadOnlyMemory<byte> proof) = _overflow.Dequeue();
            _overflowBytes -= encoded.Length;
            _ = ClientResponse.TryRead(encoded, out ClientResponse response);
            Write(response, proof);
        }

        if (_overflow.Count == 0)
        {
            PauseRequests(isPaused: false);
            if (_afterOverflow is { } delivered)
            {
                _afterOverflow = null;
                link.WhenSent(delivered);
            }
        }
    }

    public override void WhenDelivered(Action delivered)
    {
        if (_overflow.Count > 0)
        {
            _afterOverflow = delivered;
        }
        else
        {
            link.WhenSent(delivered);
        }
    }

    public override void PauseRequests(bool isPaused)
    {
        _pauses += isPaused ? 1 : -1;
        if (_pauses > 0)
        {
            link.PauseReading();
        }
        else
        {
            link.ResumeReading();
        }
    }

    public void ConnectionClosed(Connection connection, CloseReason reason) => sink.Forget(this);

    public override bool MaySpeakFor(NodeId node) => node != default && (peers.Credentials is null || link.Certificate.Proves(peers.ExpectedNameOf(node)));

    /// <summary>Writes a response, now or when the output has room. The connection itself drops a client that takes nothing.</summary>
    public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
    {
        switch (link.TryBeginSend())
        {
            case SendResult.Accepted:
                Write(response, proof);
                break;
            case SendResult.Full when _overflowBytes < MaxOverflowBytes:
                byte[] encoded = ProtoEncoding.ToArray<ClientResponse.Encoder, ClientResponse>(response);
                _overflow.Enqueue((encoded, proof.ToArray()));
                _overflowBytes += encoded.Length;
                if (_overflow.Count == 1)
                {
                    PauseRequests(isPaused: true);
                }

                break;
            case SendResult.Full:
                link.Close(new CloseReason(CloseKind.Local, "the client does not take its responses"));
                break;
            default:
                // It left; nobody waits for the response any more.
                break;
        }
    }

    public override void RespondEncoded(ReadOnlySpan<byte> encoded, ReadOnlyMemory<byte> proof)
    {
        if (link.TryBeginSend() != SendResult.Accepted || !_responses.TryAddEncoded(encoded, proof))
        {
            base.RespondEncoded(encoded, proof);
        }
    }

    private void Write(in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        try
        {
            _responses.Add(response, proof);
        }
        catch (Wire.Buffers.BufferLimitException)
        {
            _responses.Add(WithoutResult(response));
        }
    }
}
