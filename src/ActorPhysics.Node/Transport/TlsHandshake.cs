using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Wire.Dialing;

namespace ActorPhysics.Hosting.Transport;

/// <summary>TLS handshakes under <see cref="TlsPolicy"/> with a node's current credentials.</summary>
internal static class TlsHandshake
{
    /// <summary>Answers a peer.</summary>
    /// <exception cref="AuthenticationException">The peer is not acceptable.</exception>
    public static async Task<(SslStream Stream, PeerCertificate Peer)> AnswerAsync(Socket socket, TlsCredentials credentials, CancellationToken cancel)
    {
        TlsMaterial material = credentials.Current;
        SslServerAuthenticationOptions options = TlsPolicy.ForAccepting(material.Own, material.Authorities, credentials.Options.RequireClientCertificate);
        SslStream stream = await Dialer.SecureAsync(socket, tls => tls.AuthenticateAsServerAsync(options, cancel)).ConfigureAwait(false);
        return (stream, PeerOf(stream));
    }

    /// <summary>Dials a node, whose certificate must hold exactly <paramref name="expectedName"/>.</summary>
    /// <exception cref="AuthenticationException">The peer is not acceptable.</exception>
    public static async Task<(SslStream Stream, PeerCertificate Peer)> CallAsync(
        EndPoint address, TlsCredentials credentials, string expectedName, CancellationToken cancel)
    {
        var stream = (SslStream)await DialAsync(address, credentials.Current, expectedName, matchHost: false, cancel).ConfigureAwait(false);
        PeerCertificate peer = PeerOf(stream);
        if (!peer.Proves(expectedName))
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new AuthenticationException($"the peer's certificate proves {peer}, not {expectedName}");
        }

        return (stream, peer);
    }

    /// <summary>Dials a web service, whose certificate must match its host name.</summary>
    /// <exception cref="AuthenticationException">The service is not acceptable.</exception>
    public static Task<Stream> CallServiceAsync(DnsEndPoint address, TlsCredentials credentials, CancellationToken cancel) =>
        DialAsync(address, credentials.Current, address.Host, matchHost: true, cancel);

    private static Task<Stream> DialAsync(EndPoint address, TlsMaterial material, string name, bool matchHost, CancellationToken cancel)
    {
        SslClientAuthenticationOptions options = TlsPolicy.ForDialing(name, material.Authorities, matchHost);
        options.ClientCertificateContext = material.Own;
        return Dialer.DialAsync(address, options, cancel);
    }

    private static PeerCertificate PeerOf(SslStream stream) => stream.RemoteCertificate is X509Certificate2 certificate
        ? PeerCertificate.Of(certificate)
        : PeerCertificate.None;
}
