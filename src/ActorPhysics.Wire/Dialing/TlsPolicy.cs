using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace ActorPhysics.Wire.Dialing;

/// <summary>The TLS rules of nodes and clients. A peer's certificate must chain to one of the given authorities; the system's store is not used.</summary>
internal static class TlsPolicy
{
    private const SslProtocols Versions = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Options for an outgoing connection. The caller adds its own certificate.</summary>
    /// <param name="matchHost">False for a node: its certificate names the node, not the host, so the caller checks the name after the handshake.</param>
    public static SslClientAuthenticationOptions ForDialing(string host, X509Certificate2Collection authorities, bool matchHost) => new()
    {
        TargetHost = host,
        EnabledSslProtocols = Versions,
        CertificateChainPolicy = ChainPolicy(authorities),
        RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
            certificate is not null && (matchHost ? errors : errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None,
    };

    /// <summary>Options for an incoming connection.</summary>
    public static SslServerAuthenticationOptions ForAccepting(SslStreamCertificateContext own, X509Certificate2Collection authorities, bool requireCertificate) => new()
    {
        ServerCertificateContext = own,
        // Always ask for a certificate: only the callback can tell a missing one from a bad one.
        ClientCertificateRequired = true,
        EnabledSslProtocols = Versions,
        CertificateChainPolicy = ChainPolicy(authorities),
        RemoteCertificateValidationCallback = (_, certificate, _, errors) => certificate is null ? !requireCertificate : errors == SslPolicyErrors.None,
    };

    // SslStream adds the key usage (server or client). Revocation lists are not checked: a private authority rarely publishes them,
    // and its server would become a dependency of every connection.
    private static X509ChainPolicy ChainPolicy(X509Certificate2Collection authorities)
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
