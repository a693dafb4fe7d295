using System.Buffers;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Benchmarks.Light;

/// <summary>Takes commands from clients, copies them to the others, and answers when two of three nodes have them on disk.</summary>
internal sealed class LightLeader : IClientHost, IPeerFrameHandler, IRunnable, IFrameEncoder<ReadOnlyMemory<byte>>
{
    private const uint WindowCommands = 4096;
    private const ulong IdleTimeoutMs = 3_600_000;

    private readonly EventLoop _loop;
    private readonly PeerConnections _peers;
    private readonly LightLog _log;
    private readonly LocalNode _local;
    private readonly NodeId[] _followers;
    private readonly CommandBatchWriter _batch = new();
    private readonly Queue<(ulong Batch, LightClient Client, RequestId Request)> _waiting = new();
    private readonly ulong[] _durable = new ulong[3];
    private ulong _batches;
    private ulong _sessions;
    private bool _scheduled;

    public LightLeader(EventLoop loop, PeerConnections peers, LightLog log, LocalNode local, NodeId[] followers)
    {
        (_loop, _peers, _log, _local, _followers) = (loop, peers, log, local, followers);
        log.OnDurable = durable => Acknowledge(0, durable);
    }

    public void ClientConnected(Connection connection, Hello hello, ProtocolVersion version) => connection.Handler = new LightClient(connection, this);

    public string? FrameArrived(NodeId from, ReadOnlySpan<byte> body)
    {
        Acknowledge((int)from.Value - 1, BitConverter.ToUInt64(body));
        return null;
    }

    public void Encode(in ReadOnlyMemory<byte> message, FrameWriter frames)
    {
        frames.EndIfOpen();
        frames.Write(FrameKind.LineMessages, message.Span);
    }

    public void Take(LightClient client, in ClientRequest request)
    {
        if (request.Kind == RequestKind.Status)
        {
            client.Respond(new ClientResponse { RequestId = request.RequestId, Result = Status() });
            return;
        }

        if (request.Kind != RequestKind.Command || !CommandView.TryRead(request.Operation, out CommandView command, out _))
        {
            client.Respond(new ClientResponse { RequestId = request.RequestId, Outcome = ResponseOutcome.BadRequest });
            return;
        }

        if (command.Kind == CommandKind.OpenSession)
        {
            var opened = new ArrayBufferWriter<byte>();
            new SessionOpened(new Protocol.Sessions.SessionId(++_sessions), WindowCommands, IdleTimeoutMs).WriteTo(opened);
            client.Respond(new ClientResponse { RequestId = request.RequestId, Result = opened.WrittenSpan });
            return;
        }

        _batch.Add(request.Operation);
        _waiting.Enqueue((_batches + 1, client, request.RequestId));
        if (!_scheduled)
        {
            _scheduled = true;
            _loop.Schedule(this);
        }
    }

    /// <summary>What came since the last turn is one batch.</summary>
    public void Run()
    {
        _scheduled = false;
        _batches++;
        ReadOnlyMemory<byte> batch = _batch.Take();
        foreach (NodeId follower in _followers)
        {
            _peers.TrySend(follower, batch, this);
        }

        _log.Append(batch);
    }

    private void Acknowledge(int node, ulong durable)
    {
        _durable[node] = durable;
        ulong held = Math.Max(Math.Min(_durable[0], _durable[1]), Math.Min(Math.Max(_durable[0], _durable[1]), _durable[2]));
        while (_waiting.TryPeek(out (ulong Batch, LightClient Client, RequestId Request) first) && first.Batch <= held)
        {
            _waiting.Dequeue();
            first.Client.Respond(new ClientResponse { RequestId = first.Request });
        }
    }

    private ReadOnlySpan<byte> Status()
    {
        var epoch = new LeaderEpoch(1);
        var group = new GroupStatus(new GroupId(1), new GroupIncarnation(1), "light", ConfigEpoch.Founding, epoch, new ReplicaId(1), _local.Node, "", []);
        var output = new ArrayBufferWriter<byte>();
        new NodeStatus(_local.Node, _local.Cluster, _local.Run, _local.Software, [group]).WriteTo(output);
        return output.WrittenSpan;
    }
}

/// <summary>One client's connection.</summary>
internal sealed class LightClient(Connection connection, LightLeader leader) : IConnectionHandler
{
    private readonly ClientResponseBatch _responses = new(connection.Frames);

    public void FrameArrived(Connection from, in Frame frame)
    {
        var requests = new ClientRequestBatchReader(frame.Body.Span);
        while (requests.TryNext(out ClientRequest request))
        {
            leader.Take(this, request);
        }
    }

    public void OutputDrained(Connection from)
    {
    }

    public void ConnectionClosed(Connection from, CloseReason reason)
    {
    }

    public void Respond(in ClientResponse response)
    {
        if (connection.TryBeginSend() == SendResult.Accepted)
        {
            _responses.Add(response);
        }
    }
}
