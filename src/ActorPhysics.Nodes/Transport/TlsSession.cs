using System.Net.Security;
using System.Net.Sockets;

namespace ActorPhysics.Nodes.Transport;

/// <summary>TLS over a non-blocking socket. It belongs to one loop at a time: first that of its handshake, and then that of its connection.</summary>
internal sealed class TlsSession : IDisposable
{
    public TlsSession(Socket socket)
    {
        Wire = new PolledStream(socket);
        Stream = new SslStream(Wire);
    }

    public PolledStream Wire { get; }

    public SslStream Stream { get; }

    /// <summary>Known after the handshake.</summary>
    public PeerCertificate Peer { get; set; }

    public void Dispose()
    {
        // This ends a read that waits, so that the stream can give its buffers back.
        Wire.Dispose();
        Stream.Dispose();
    }
}
