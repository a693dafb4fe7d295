using System.Net;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Serves the client protocol on <c>node.client-address</c>. The sockets have a loop of their own, which calls this sink; it carries the
/// requests to the node's loop and the responses back. With the direct link, both loops share the node's thread.
/// </summary>
internal sealed class ClientGateway(NodeCore core, ActorLoop loop, ClientAddresses addresses) : IRequestSink, IDisposable
{
    // Bounds what waits in the node's mailbox, counting an overhead for each request. Past it, connections are not read.
    private const int MaxQueuedBytes = 32 * 1024 * 1024;

    // A few hundred small requests or responses.
    private const int RequestBatchBytes = 128 * 1024;
    private const int ResponseBatchBytes = 32 * 1024;

    private readonly Dictionary<Requester, Proxy> _proxies = [];
    private SharedLoop? _shared;

    public TcpEndpoint Endpoint { get; } = new(core.Options, core.Local, core.Ports.Time, core.Logger);

    private LoopBridge ToNode => field ??= new LoopBridge(Endpoint.Loop, loop, RequestBatchBytes);
    private LoopBridge ToSockets => field ??= new LoopBridge(loop, Endpoint.Loop, ResponseBatchBytes);

    /// <summary>Call it on the node's loop.</summary>
    /// <exception cref="TransportConfigurationException">The address cannot be used.</exception>
    public void Listen(HostPort address, bool hasDirectLink)
    {
        _shared = hasDirectLink && core.Loops is null ? BlockingExecutor.TryHost(Endpoint.Loop) : null;
        Task<IPEndPoint> listening = Endpoint.Loop.InvokeAsync(() => Endpoint.Listen(address, this, core.Metrics));
        if (_shared is null)
        {
            Endpoint.Loop.Start();
        }
        else
        {
            _shared.FlushPosted();
        }

        IPEndPoint bound = listening.GetAwaiter().GetResult();
        bool isWildcard = bound.Address.Equals(IPAddress.Any) || bound.Address.Equals(IPAddress.IPv6Any);
        addresses.Announce(new HostPort(isWildcard ? core.Options.OwnNode.Address.Host : address.Host, bound.Port).ToString(), hasDirectLink ? core.Local.Run : default);
    }

    public void Admit(Requester requester)
    {
        var proxy = new Proxy(requester, core, ToSockets, addresses) { Access = requester.Access };
        _proxies.Add(requester, proxy);
        ToNode.Send(_ => core.Router.Admit(proxy));
    }

    public void Accept(Requester requester, in ClientRequest request)
    {
        Proxy proxy = _proxies[requester];
        ProtoEncoding.Append<StructEncoders, ClientRequest>(ToNode.Buffer, request);
        ToNode.Send(proxy.Accept);
        if (ToNode.Bytes > MaxQueuedBytes)
        {
            // Until the node has taken this request.
            requester.PauseRequests(isPaused: true);
            ToNode.Send(_ => proxy.PauseRequests(isPaused: false));
        }
    }

    public void Forget(Requester requester)
    {
        if (_proxies.Remove(requester, out Proxy? proxy))
        {
            ToNode.Send(_ => core.Router.Forget(proxy));
        }
    }

    /// <summary>The port is free when this returns.</summary>
    public void Dispose()
    {
        _shared?.Stop();
        Endpoint.Loop.Stop();
        Task.WaitAny(Endpoint.Loop.Completion);
    }

    /// <summary>Stands for a connection on the node's loop.</summary>
    private sealed class Proxy(Requester connection, NodeCore core, LoopBridge sockets, ClientAddresses addresses) : Requester
    {
        // Responses under one proof share their delegate.
        private (ReadOnlyMemory<byte> Proof, QueuedCall? Write) _last;

        /// <summary>Routes an encoded request.</summary>
        public QueuedCall Accept => field ??= encoded =>
        {
            _ = ClientRequest.TryRead(encoded, out ClientRequest request);
            core.Router.Accept(this, request);
        };

        public override int AnswerWindowBytes { get; } = connection.AnswerWindowBytes;

        public override string AddressOf(NodeId node) => addresses.Of(node);

        public override void WhenDelivered(Action delivered) => sockets.Send(_ => connection.WhenDelivered(delivered));

        public override void PauseRequests(bool isPaused) => sockets.Send(_ => connection.PauseRequests(isPaused));

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            if (_last.Write is null || !_last.Proof.Equals(proof))
            {
                _last = (proof, WriterWith(proof));
            }

            ProtoEncoding.Append<StructEncoders, ClientResponse>(sockets.Buffer, response with { Proof = default });
            sockets.Send(_last.Write);
        }

        private QueuedCall WriterWith(ReadOnlyMemory<byte> proof) => encoded => connection.RespondEncoded(encoded, proof);
    }
}
