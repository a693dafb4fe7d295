using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace ActorPhysics.Wire.Dialing;

/// <summary>Opens outgoing streams for clients and effect deliveries.</summary>
internal static class Dialer
{
    public static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>Connects to the first address of <paramref name="target"/> that accepts. Returns an <see cref="SslStream"/> if <paramref name="tls"/> is given.</summary>
    /// <param name="configure">Sets options of the connected socket.</param>
    /// <exception cref="AuthenticationException">The TLS handshake failed, or there is no TLS and the target is not on loopback.</exception>
    public static async Task<Stream> DialAsync(EndPoint target, SslClientAuthenticationOptions? tls, Action<Socket>? configure, CancellationToken cancellation)
    {
        (IPAddress[] addresses, int port) = target is DnsEndPoint name
            ? (await Dns.GetHostAddressesAsync(name.Host, cancellation).ConfigureAwait(false), name.Port)
            : ([((IPEndPoint)target).Address], ((IPEndPoint)target).Port);
        if (tls is null && !addresses.All(IPAddress.IsLoopback))
        {
            throw new AuthenticationException("without TLS only loopback addresses are dialled.");
        }

        Socket socket = await ConnectAsync(addresses, port, cancellation).ConfigureAwait(false);
        try
        {
            configure?.Invoke(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        return tls is null
            ? new NetworkStream(socket, ownsSocket: true)
            : await SecureAsync(socket, stream => TlsPolicy.AuthenticateAsync(stream, tls, cancellation))
                .ConfigureAwait(false);
    }

    /// <summary>Each address gets a head start over the next, so that one that drops packets does not use up the time of all.</summary>
    public static async Task<Socket> ConnectAsync(IPAddress[] addresses, int port, CancellationToken cancellation)
    {
        if (addresses.Length <= 1)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await socket.ConnectAsync(addresses, port, cancellation).ConfigureAwait(false);
                return socket;
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }

        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task<Socket> first = ConnectAsync(addresses[..1], port, race.Token);
        await ((Task)first).WaitAsync(HeadStart, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (first.IsCompletedSuccessfully)
        {
            return await first.ConfigureAwait(false);
        }

        Task<Socket> rest = ConnectAsync(addresses[1..], port, race.Token);
        Task<Socket> earlier = await Task.WhenAny(first, rest).ConfigureAwait(false);
        Task<Socket> later = earlier == first ? rest : first;
        if (earlier.Exception is not null || earlier.IsCanceled)
        {
            return await later.ConfigureAwait(false);
        }

        await race.CancelAsync().ConfigureAwait(false);
        await CloseAsync(later).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await earlier.ConfigureAwait(false);

        static async Task CloseAsync(Task<Socket> loser) => (await loser.ConfigureAwait(false)).Dispose();
    }

    /// <summary>Runs a TLS handshake on a connected socket, and closes the socket if it fails.</summary>
    private static async Task<SslStream> SecureAsync(Socket socket, Func<SslStream, Task> handshake)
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
