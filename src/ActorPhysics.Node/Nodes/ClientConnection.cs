using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>One client's TCP connection. It decodes requests and batches responses into frames.</summary>
internal sealed class ClientConnection(Connection link, IRequestSink sink, PeerConnections peers) : Requester, IConnectionHandler
{
    private readonly ClientResponseBatch _responses = new(link.Frames);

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
        // Nothing is ever refused as full: the connection is closed instead.
    }

    public void ConnectionClosed(Connection connection, CloseReason reason) => sink.Forget(this);

    public override bool MaySpeakFor(NodeId node) => node != default && (peers.Credentials is null || link.Certificate.Proves(peers.ExpectedNameOf(node)));

    /// <summary>Writes a response. A client that does not take its responses is dropped: what it is owed is bounded by the output buffer.</summary>
    public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
    {
        switch (link.TryBeginSend())
        {
            case SendResult.Accepted:
                Write(response, proof);
                break;
            case SendResult.Full:
                link.Close(new CloseReason(CloseKind.Local, "the client does not take its responses"));
                break;
            default:
                // It left; nobody waits for the response any more.
                break;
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
