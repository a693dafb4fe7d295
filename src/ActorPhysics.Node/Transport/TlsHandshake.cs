using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Hosting.Transport;

/// <summary>TLS handshakes under <see cref="TlsPolicy"/> with a node's current credentials.</summary>
internal static class TlsHandshake
{
    /// <summary>Answers a peer.</summary>
    /// <exception cref="AuthenticationException">The peer is not acceptable.</exception>
    public static async Task<(SslStream Stream, PeerCertificate Peer)> AnswerAsync(Socket socket, TlsCredentials credentials, CancellationToken cancel)
    {
        TlsMaterial material = credentials.Current;
        string? problem = "the certificate was not checked";
        DateTime? expiry = null;

        // The handshake completes even with a bad certificate, so that the peer can be told what is wrong with it.
        SslServerAuthenticationOptions options = TlsPolicy.ForAccepting(material.Own, material.Authorities, credentials.Options.RequireClientCertificate, (found, end) =>
        {
            (problem, expiry) = (found, end);
            return true;
        });
        SslStream stream = await Dialer.SecureAsync(socket, tls => tls.AuthenticateAsServerAsync(options, cancel)).ConfigureAwait(false);
        if (problem is null)
        {
            return (stream, PeerOf(stream, expiry));
        }

        await RefuseAsync(stream, problem, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await stream.DisposeAsync().ConfigureAwait(false);
        throw new AuthenticationException(problem);
    }

    /// <summary>Dials a node, whose certificate must hold exactly <paramref name="expectedName"/>.</summary>
    /// <exception cref="AuthenticationException">The peer is not acceptable.</exception>
    public static async Task<(SslStream Stream, PeerCertificate Peer)> CallAsync(
        EndPoint address, TlsCredentials credentials, string expectedName, CancellationToken cancel)
    {
        DateTime? expiry = null;
        var stream = (SslStream)await DialAsync(address, credentials.Current, expectedName, matchHost: false, end => expiry = end, cancel).ConfigureAwait(false);
        PeerCertificate peer = PeerOf(stream, expiry);
        if (!peer.Proves(expectedName))
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new AuthenticationException($"the peer's certificate proves {peer}, not {expectedName}: it has the wrong name");
        }

        return (stream, peer);
    }

    /// <summary>Dials a web service, whose certificate must match its host name.</summary>
    /// <exception cref="AuthenticationException">The service is not acceptable.</exception>
    public static Task<Stream> CallServiceAsync(DnsEndPoint address, TlsCredentials credentials, CancellationToken cancel) =>
        DialAsync(address, credentials.Current, address.Host, matchHost: true, expires: null, cancel);

    private static Task<Stream> DialAsync(EndPoint address, TlsMaterial material, string name, bool matchHost, Action<DateTime?>? expires, CancellationToken cancel)
    {
        SslClientAuthenticationOptions options = TlsPolicy.ForDialing(name, material.Authorities, matchHost, expires);
        options.ClientCertificateContext = material.Own;
        return Dialer.DialAsync(address, options, configure: null, cancel);
    }

    private static async Task RefuseAsync(SslStream stream, string problem, CancellationToken cancel)
    {
        using var output = new PooledBuffer();
        ControlFrames.Encoder.Encode(new Goodbye(GoodbyeReason.NotAuthorized, problem), new FrameWriter(output, FrameLimits.BeforeHello));
        await stream.WriteAsync(output.WrittenMemory, cancel).ConfigureAwait(false);

        // Discard the peer's hello: closing with unread input sends a reset, which can overtake the goodbye.
        _ = await stream.ReadAsync(new byte[FrameLimits.BeforeHello.MaxBodyBytes], cancel).ConfigureAwait(false);
    }

    private static PeerCertificate PeerOf(SslStream stream, DateTime? expiry) => stream.RemoteCertificate is X509Certificate2 certificate
        ? PeerCertificate.Of(certificate) with { Expiry = expiry }
        : PeerCertificate.None;
}
