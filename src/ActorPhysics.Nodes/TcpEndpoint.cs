using System.Net;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Handshake;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Nodes;

/// <summary>A node's TCP port with its event loop and TLS credentials. Clients connect to it, and in the standalone host so do peers.</summary>
internal sealed class TcpEndpoint
{
    private readonly NodeOptions _options;

    /// <exception cref="TransportConfigurationException">The transport settings or the certificates cannot be used.</exception>
    public TcpEndpoint(NodeOptions options, LocalNode local, TimeProvider time, ILogger logger)
    {
        _options = options;
        TlsCredentials? credentials = options.Transport.Tls.Enabled ? new TlsCredentials(options.Transport.Tls.ToOptions(), logger, time) : null;
        var loop = new EventLoopOptions { Name = options.OwnNode.Name };
        Loop = new EventLoop(loop with { Spin = options.Node.LoopSpin ?? loop.Spin }, logger);
        Peers = new PeerConnections(Loop, local, TransportOf(options.Transport), credentials, new SystemRandomSource(), logger);
    }

    public EventLoop Loop { get; }

    public PeerConnections Peers { get; }

    /// <inheritdoc cref="Listener.Probe"/>
    public void Probe(HostPort address)
    {
        foreach (IPEndPoint each in ListenAddresses.Resolve(address, NullLogger.Instance))
        {
            Listener.Probe(each, hasTls: Peers.Credentials is not null);
        }
    }

    /// <summary>Binds the port. Call it on <see cref="Loop"/>.</summary>
    /// <exception cref="TransportConfigurationException">The address is in use, unknown, or not allowed without TLS.</exception>
    public IPEndPoint Listen(HostPort address, IRequestSink sink, NodeMetrics metrics)
    {
        var gatekeeper = new Gatekeeper(Peers.Local, Peers.Options, Peers, new Clients(sink, Peers, _options)) { OnRefused = metrics.ConnectionRefused };
        var listener = new Listener(Loop, Peers.Options, Peers.Credentials, gatekeeper, Peers.Logger) { OnRefused = metrics.ConnectionRefused };
        foreach (IPEndPoint each in ListenAddresses.Resolve(address, Peers.Logger))
        {
            // Port 0 is chosen once for all addresses.
            listener.Listen(listener.Address is IPEndPoint first ? new IPEndPoint(each.Address, first.Port) : each);
        }

        return (IPEndPoint)listener.Address!;
    }

    /// <summary>A host name stays unresolved until it is dialled.</summary>
    public static EndPoint EndPointOf(HostPort address) =>
        IPAddress.TryParse(address.Host, out IPAddress? ip) ? new IPEndPoint(ip, address.Port)
        : address.IsLoopback ? new IPEndPoint(IPAddress.Loopback, address.Port)
        : new DnsEndPoint(address.Host, address.Port);

    private static TransportOptions TransportOf(TransportSettings settings) => new()
    {
        MaxFrameBytes = settings.MaxFrameBytes,
        OutgoingBufferBytes = settings.OutgoingBufferBytes,
        HandshakeTimeout = settings.HandshakeTimeout,
        FrameTimeout = settings.FrameTimeout,
        MaxAcceptedConnections = settings.MaxAcceptedConnections,
        IdleTimeout = settings.IdleTimeout,
        MinReconnectBackoff = settings.Reconnect.MinBackoff,
        MaxReconnectBackoff = settings.Reconnect.MaxBackoff,
    };

    private sealed class Clients(IRequestSink sink, PeerConnections peers, NodeOptions options) : IClientHost
    {
        public void ClientConnected(Connection connection, Hello hello, ProtocolVersion version)
        {
            var client = new ClientConnection(connection, sink, peers) { Access = AccessPolicy.For(connection.Certificate, options) };
            connection.Handler = client;
            sink.Admit(client);
        }

        // A node that joins connects as a client, without a role. Its report is checked against its exact name.
        public Goodbye? FindObjection(Connection connection)
        {
            PeerCertificate client = connection.Certificate;
            if (AccessPolicy.For(client, options) is not { HasGrants: false } || AccessPolicy.IsOfNode(client, options))
            {
                return null;
            }

            return new Goodbye(
                GoodbyeReason.NotAuthorized,
                $"The client ({client}) has no role in access.grants. To make it an admin, give the nodes "
                + $"Physics__Tls__Admins__0={(client.Names is [var name, ..] ? name : "*")}.");
        }
    }
}
