using ActorPhysics.Client.Requests;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Connections;

/// <summary>
/// A connection over TCP or TLS. Requests are encoded into a buffer under the gate; whoever finds no sender at work starts one,
/// which sends everything that gathered meanwhile in one piece, so batches form under load and nothing waits when idle. One loop receives.
/// </summary>
internal sealed class TcpConnection : NodeConnection, IThreadPoolWorkItem
{
    private const int KeepBytes = 256 * 1024;

    private readonly DialledNode _node;
    private readonly ClientResponseBatchReader _responses = new();
    private readonly List<PendingRequest> _completed = [];
    private readonly int _maxBufferedBytes;
    private readonly SilenceWatch _silence;

    // Guarded by the gate: what is being filled. The sender alone owns the other one.
    private Outgoing _filling;
    private Outgoing _sending;
    private bool _isSending;

    private TcpConnection(ClientCore core, NodeLink link, DialledNode node)
        : base(core, link)
    {
        Node = node.Peer.Node;
        _node = node;
        _silence = new SilenceWatch(core, this);
        _maxBufferedBytes = 2 * node.MaxBodyBytes;
        _filling = new Outgoing(node.MaxBodyBytes);
        _sending = new Outgoing(node.MaxBodyBytes);
    }

    /// <inheritdoc cref="NodeDialer"/>
    public static async Task<NodeConnection> DialAsync(ClientCore core, NodeLink link)
    {
        await core.Runtime.Yield();
        DialledNode dialled = await ClientHandshake.DialAsync(core.Options, link.Address, core.OurHello(), core.Closing).ConfigureAwait(false);
        TcpConnection connection;
        lock (core.Gate)
        {
            if (core.Closing.IsCancellationRequested || !core.AcceptsCluster(dialled.Peer.Cluster))
            {
                dialled.Dispose();
                throw new DialException($"{link.Address}: belongs to cluster {dialled.Peer.Cluster}, this client to {core.Cluster}.");
            }

            link.Attach(connection = new TcpConnection(core, link, dialled));
        }

        _ = connection.ReceiveAsync();
        return connection;
    }

    void IThreadPoolWorkItem.Execute() => _ = SendAsync();

    protected override bool HasRoomFor(int payloadBytes) => _filling.Buffer.Count + payloadBytes <= _maxBufferedBytes;

    protected override void Release() => _node.Stream.Dispose();

    protected override void Write(PendingRequest request, in ClientRequest envelope)
    {
        // Commands and reads go from the caller's memory straight into the frame.
        switch (request.Kind)
        {
            case RequestKind.Command:
                _filling.Batch.Add(envelope, request.AsCommand());
                break;
            case RequestKind.Read:
                _filling.Batch.Add<ReadOperation.Encoder, ReadOperation>(envelope, request.AsRead());
                break;
            default:
                _filling.Batch.Add(envelope with { Operation = request.EncodeOperation() });
                break;
        }

        if (!request.IsLongPoll)
        {
            _silence.Asked();
        }

        if (!_isSending)
        {
            _isSending = true;
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private async Task SendAsync()
    {
        try
        {
            while (TakeBatch())
            {
                await _node.Stream.WriteAsync(_sending.Buffer.WrittenMemory, CancellationToken.None).ConfigureAwait(false);
                _sending.Buffer.Clear();
                _sending.Buffer.ReleaseIfIdle(KeepBytes);
            }
        }
        catch (Exception fault) when (fault is IOException or ObjectDisposedException)
        {
            Close(fault.Message);
        }
    }

    private bool TakeBatch()
    {
        lock (Core.Gate)
        {
            _filling.Batch.Flush();
            if (_filling.Buffer.IsEmpty || IsClosed)
            {
                _isSending = false;
                return false;
            }

            (_filling, _sending) = (_sending, _filling);
            return true;
        }
    }

    // Neither loop is given a token: closing disposes the stream, which ends them without a registration per call.
    private async Task ReceiveAsync()
    {
        string reason = "The node closed the connection.";
        try
        {
            while (DispatchFrames(ref reason))
            {
                int received = await _node.Stream.ReadAsync(_node.Reader.GetReceiveMemory(), CancellationToken.None).ConfigureAwait(false);
                if (received == 0)
                {
                    break;
                }

                _silence.Heard();
                _node.Reader.Received(received);
            }
        }
        catch (Exception fault) when (fault is IOException or ObjectDisposedException)
        {
            reason = fault.Message;
        }
        finally
        {
            Close($"{Link.Address}: {reason}");
            _node.Reader.Dispose();
        }
    }

    /// <summary>Handles every whole frame that has arrived; false with the reason when the connection is of no use any more.</summary>
    private bool DispatchFrames(ref string reason)
    {
        while (true)
        {
            switch (_node.Reader.TryRead(out Frame frame))
            {
                case FrameReadResult.NeedsMore:
                    return true;
                case FrameReadResult.Malformed:
                    reason = $"The node sent a malformed frame ({_node.Reader.Fault}).";
                    return false;
                default:
                    if (!Dispatch(frame, ref reason))
                    {
                        return false;
                    }

                    break;
            }
        }
    }

    private bool Dispatch(in Frame frame, ref string reason)
    {
        switch (frame.Kind)
        {
            case FrameKind.ClientResponses:
                if (TakeResponses(frame.Body))
                {
                    return true;
                }

                reason = "The node sent malformed responses.";
                return false;
            case FrameKind.KeepAlive:
                LastHeard = Core.Now;
                return true;
            case FrameKind.Goodbye when Goodbye.TryRead(frame.Body.Span, out Goodbye? goodbye):
                reason = $"The node closed the connection: {goodbye.Reason}. {goodbye.Detail}";
                return false;
            default:
                reason = $"The node sent a frame of kind {frame.Kind}, which no client expects.";
                return false;
        }
    }

    private bool TakeResponses(ReadOnlyMemory<byte> body)
    {
        bool sendsAfterwards = false;
        _responses.Start(body);
        lock (Core.Gate)
        {
            if (Core.Options.InlineContinuations && !_isSending)
            {
                // The callers go on right here, and what they ask next leaves in one piece when the last of them has.
                _isSending = true;
                sendsAfterwards = true;
            }

            (LastHeard, Link.IsSuspect) = (Core.Now, false);
            while (_responses.TryNext(out ClientResponse response))
            {
                if (Core.Responses.Take(this, response, _responses.CopyOf(response.Proof)) is { } completed)
                {
                    _completed.Add(completed);
                }
            }

            Core.FollowHints();
        }

        ClientCore.Complete(_completed);
        if (sendsAfterwards)
        {
            _ = SendAsync();
        }

        return !_responses.Failed;
    }

    private sealed class Outgoing
    {
        public Outgoing(int maxBodyBytes)
        {
            Buffer = new PooledBuffer(16 * 1024, maxBytes: 4 * maxBodyBytes);
            Batch = new ClientRequestBatch(new FrameWriter(Buffer, new FrameLimits(maxBodyBytes)));
        }

        public PooledBuffer Buffer { get; }
        public ClientRequestBatch Batch { get; }
    }
}
