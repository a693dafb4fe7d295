using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace ActorPhysics.Wire.Dialing;

/// <summary>The TLS rules of nodes and clients. A peer's certificate must chain to one of the given authorities; the system's store is not used.</summary>
/// <remarks>Sessions are never resumed. The peer of a resumed session sends no chain, so a certificate from an intermediate authority would be refused.</remarks>
internal static class TlsPolicy
{
    private const SslProtocols Versions = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Options for an outgoing connection. The caller adds its own certificate.</summary>
    /// <param name="matchHost">False for a node: its certificate names the node, not the host, so the caller checks the name after the handshake.</param>
    /// <param name="expires">Is told when the peer's chain expires.</param>
    public static SslClientAuthenticationOptions ForDialing(string host, X509Certificate2Collection authorities, bool matchHost, Action<DateTime?>? expires = null) => new()
    {
        TargetHost = host,
        AllowTlsResume = false,
        EnabledSslProtocols = Versions,
        CertificateChainPolicy = ChainPolicy(authorities),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            expires?.Invoke(ExpiryOf(chain));
            return RequireNone(CertificateProblems.Describe(certificate, chain, matchHost ? errors : errors & ~SslPolicyErrors.RemoteCertificateNameMismatch, host));
        },
    };

    /// <summary>The handshake under options from <see cref="ForDialing"/>.</summary>
    /// <exception cref="AuthenticationException">It names the fault of the peer's certificate.</exception>
    public static async Task AuthenticateAsync(
        SslStream stream, SslClientAuthenticationOptions options, CancellationToken cancellation)
    {
        try
        {
            await stream.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
        }
        catch (AuthenticationException wrapper) when (wrapper.InnerException is AuthenticationException reason)
        {
            throw new AuthenticationException(reason.Message, wrapper);
        }
    }

    /// <summary>Options for an incoming connection.</summary>
    /// <param name="judge">Gets the problem with the peer's certificate, or null, and the time when its chain expires. It says whether the handshake goes on.</param>
    public static SslServerAuthenticationOptions ForAccepting(SslStreamCertificateContext own, X509Certificate2Collection authorities, bool requireCertificate, Func<string?, DateTime?, bool> judge) => new()
    {
        AllowTlsResume = false,
        ServerCertificateContext = own,
        // Always ask for a certificate: only the callback can tell a missing one from a bad one.
        ClientCertificateRequired = true,
        EnabledSslProtocols = Versions,
        CertificateChainPolicy = ChainPolicy(authorities),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            judge(certificate is null && !requireCertificate ? null : CertificateProblems.Describe(certificate, chain, errors, host: null), ExpiryOf(chain)),
    };

    // In UTC. An authority may expire before a certificate that it has signed.
    private static DateTime? ExpiryOf(X509Chain? chain) => chain?.ChainElements.Min(element => (DateTime?)element.Certificate.NotAfter.ToUniversalTime());

    // The exception ends the handshake as false would, and carries the reason to the caller.
    private static bool RequireNone(string? problem) => problem is null ? true : throw new AuthenticationException(problem);

    // SslStream adds the key usage (server or client). Revocation lists are not checked: a private authority rarely publishes them,
    // and its server would become a dependency of every connection.
    public static X509ChainPolicy ChainPolicy(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }
}
