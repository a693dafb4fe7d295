using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace ActorPhysics.Wire.Dialing;

/// <summary>Opens outgoing streams for clients, nodes and effect deliveries.</summary>
internal static class Dialer
{
    /// <summary>Connects to the first address of <paramref name="target"/> that accepts. Returns an <see cref="SslStream"/> if <paramref name="tls"/> is given.</summary>
    /// <exception cref="AuthenticationException">The TLS handshake failed, or there is no TLS and the target is not on loopback.</exception>
    public static async Task<Stream> DialAsync(EndPoint target, SslClientAuthenticationOptions? tls, CancellationToken cancellation)
    {
        (IPAddress[] addresses, int port) = target is DnsEndPoint name
            ? (await Dns.GetHostAddressesAsync(name.Host, cancellation).ConfigureAwait(false), name.Port)
            : ([((IPEndPoint)target).Address], ((IPEndPoint)target).Port);
        if (tls is null && !addresses.All(IPAddress.IsLoopback))
        {
            throw new AuthenticationException("without TLS only loopback addresses are dialled.");
        }

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(addresses, port, cancellation).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        return tls is null
            ? new NetworkStream(socket, ownsSocket: true)
            : await SecureAsync(socket, stream => stream.AuthenticateAsClientAsync(tls, cancellation)).ConfigureAwait(false);
    }

    /// <summary>Runs a TLS handshake on a connected socket, and closes the socket if it fails.</summary>
    public static async Task<SslStream> SecureAsync(Socket socket, Func<SslStream, Task> handshake)
    {
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        try
        {
            await handshake(stream).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
