using System.Net;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Configuration.Hocon;
using ActorPhysics.Hosting.Loops;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Wire.Handshake;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>A node's TCP port with its event loop and TLS credentials. Clients connect to it, and in the standalone host so do peers.</summary>
internal sealed class TcpEndpoint
{
    /// <exception cref="TransportConfigurationException">The transport settings or the certificates cannot be used.</exception>
    public TcpEndpoint(NodeOptions options, LocalNode local, TimeProvider time, ILogger logger)
    {
        TlsCredentials? credentials = options.Transport.Tls.Enabled ? new TlsCredentials(options.Transport.Tls.ToOptions(), logger, time) : null;
        var loop = new EventLoopOptions { Name = options.OwnNode.Name };
        Loop = new EventLoop(loop with { Spin = options.Node.LoopSpin ?? loop.Spin }, logger);
        Peers = new PeerConnections(Loop, local, TransportOf(options.Transport), credentials, new SystemRandomSource(), logger);
    }

    public EventLoop Loop { get; }

    public PeerConnections Peers { get; }

    /// <summary>Binds the port. Call it on <see cref="Loop"/>.</summary>
    /// <exception cref="TransportConfigurationException">The address is in use, unknown, or not allowed without TLS.</exception>
    public IPEndPoint Listen(HostPort address, IRequestSink sink)
    {
        var listener = new Listener(Loop, Peers.Options, Peers.Credentials, new Gatekeeper(Peers.Local, Peers.Options, Peers, new Clients(sink, Peers)), Peers.Logger);
        listener.Listen(EndPointOf(address) as IPEndPoint ?? Resolve(address));
        return (IPEndPoint)listener.Address!;
    }

    /// <summary>A host name stays unresolved until it is dialled.</summary>
    public static EndPoint EndPointOf(HostPort address) =>
        IPAddress.TryParse(address.Host, out IPAddress? ip) ? new IPEndPoint(ip, address.Port)
        : address.IsLoopback ? new IPEndPoint(IPAddress.Loopback, address.Port)
        : new DnsEndPoint(address.Host, address.Port);

    private static IPEndPoint Resolve(HostPort address) => Dns.GetHostAddresses(address.Host) is [var first, ..]
        ? new IPEndPoint(first, address.Port)
        : throw new TransportConfigurationException($"the host '{address.Host}' has no address");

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

    private sealed class Clients(IRequestSink sink, PeerConnections peers) : IClientHost
    {
        public void ClientConnected(Connection connection, Hello hello, ProtocolVersion version)
        {
            var client = new ClientConnection(connection, sink, peers);
            connection.Handler = client;
            sink.Admit(client);
        }
    }
}
