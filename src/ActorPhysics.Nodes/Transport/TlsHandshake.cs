using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Nodes.Transport;

/// <summary>TLS handshakes under <see cref="TlsPolicy"/> with a node's current credentials.</summary>
internal static class TlsHandshake
{
    /// <summary>Answers a peer.</summary>
    /// <exception cref="AuthenticationException">The peer is not acceptable.</exception>
    public static async Task<PeerCertificate> AnswerAsync(SslStream stream, TlsCredentials credentials)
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
        await stream.AuthenticateAsServerAsync(options).ConfigureAwait(false);
        if (problem is null)
        {
            return PeerOf(stream, expiry);
        }

        await RefuseAsync(stream, problem).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw new AuthenticationException(problem);
    }

    /// <summary>Calls a node, whose certificate must hold exactly <paramref name="expectedName"/>.</summary>
    /// <exception cref="AuthenticationException">The peer is not acceptable.</exception>
    public static async Task<PeerCertificate> CallAsync(SslStream stream, TlsCredentials credentials, string expectedName)
    {
        DateTime? expiry = null;
        SslClientAuthenticationOptions options = OptionsFor(credentials.Current, expectedName, matchHost: false, end => expiry = end);
        await TlsPolicy.AuthenticateAsync(stream, options, CancellationToken.None).ConfigureAwait(false);
        PeerCertificate peer = PeerOf(stream, expiry);
        return peer.Proves(expectedName)
            ? peer
            : throw new AuthenticationException($"the peer's certificate proves {peer}, not {expectedName}: it has the wrong name");
    }

    /// <summary>Dials a web service, whose certificate must match its host name.</summary>
    /// <exception cref="AuthenticationException">The service is not acceptable.</exception>
    public static Task<Stream> CallServiceAsync(DnsEndPoint address, TlsCredentials credentials, CancellationToken cancel) =>
        Dialer.DialAsync(address, OptionsFor(credentials.Current, address.Host, matchHost: true, expires: null), configure: null, cancel);

    private static SslClientAuthenticationOptions OptionsFor(TlsMaterial material, string name, bool matchHost, Action<DateTime?>? expires)
    {
        SslClientAuthenticationOptions options = TlsPolicy.ForDialing(name, material.Authorities, matchHost, expires);
        options.ClientCertificateContext = material.Own;
        return options;
    }

    private static async Task RefuseAsync(SslStream stream, string problem)
    {
        using var output = new PooledBuffer();
        ControlFrames.Encoder.Encode(new Goodbye(GoodbyeReason.NotAuthorized, problem), new FrameWriter(output, FrameLimits.BeforeHello));
        await stream.WriteAsync(output.WrittenMemory).ConfigureAwait(false);

        // Discard the peer's hello: closing with unread input sends a reset, which can overtake the goodbye.
        _ = await stream.ReadAsync(new byte[FrameLimits.BeforeHello.MaxBodyBytes]).ConfigureAwait(false);
    }

    private static PeerCertificate PeerOf(SslStream stream, DateTime? expiry) => stream.RemoteCertificate is X509Certificate2 certificate
        ? PeerCertificate.Of(certificate) with { Expiry = expiry }
        : PeerCertificate.None;
}
