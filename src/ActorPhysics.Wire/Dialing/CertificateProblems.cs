using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace ActorPhysics.Wire.Dialing;

/// <summary>Says why a certificate failed validation. SslStream itself only reports that it was rejected.</summary>
internal static class CertificateProblems
{
    /// <summary>Null if there is a certificate and no error.</summary>
    /// <param name="host">The name that was dialled; null if the peer dialled this side.</param>
    public static string? Describe(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, string? host)
    {
        if (certificate is null)
        {
            return "a certificate is required, and none was presented";
        }

        if (errors == SslPolicyErrors.None)
        {
            return null;
        }

        X509Certificate2[] path = chain is null ? [] : [.. chain.ChainElements.Select(element => element.Certificate)];
        IEnumerable<string> problems = (chain?.ChainStatus ?? []).Select(status => status.Status switch
        {
            X509ChainStatusFlags.NotTimeValid => Validity(path),
            X509ChainStatusFlags.UntrustedRoot or X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.NotSignatureValid =>
                $"is signed by an unknown authority ({Quoted(certificate.Issuer)})",
            X509ChainStatusFlags.NotValidForUsage => $"lacks the extended key usage {(host is null ? "clientAuth" : "serverAuth")}",
            _ => $"is invalid ({status.Status})",
        });
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
        {
            problems = problems.Append($"has the wrong name ({host} is expected)");
        }

        return $"the certificate {Quoted(certificate.Subject)} {string.Join(" and ", problems.Distinct().DefaultIfEmpty($"is invalid ({errors})"))}";
    }

    /// <summary>Null while the certificate is within its validity period.</summary>
    public static string? Validity(X509Certificate2 certificate) =>
        certificate.NotAfter.ToUniversalTime() < DateTime.UtcNow ? $"expired on {Utc(certificate.NotAfter)}"
        : certificate.NotBefore.ToUniversalTime() > DateTime.UtcNow ? $"is not yet valid (it begins on {Utc(certificate.NotBefore)})"
        : null;

    /// <summary>Null unless a chain that was valid at the handshake has expired since.</summary>
    /// <param name="expiry">In UTC; null without a certificate.</param>
    public static string? Expired(DateTime? expiry) =>
        expiry is { } end && end < DateTime.UtcNow ? $"the certificate with which this connection began, or its authority, expired on {Utc(end)}" : null;

    private static string Validity(X509Certificate2[] path)
    {
        foreach ((int depth, X509Certificate2 certificate) in path.Index())
        {
            if (Validity(certificate) is { } problem)
            {
                return depth == 0 ? problem : $"depends on {Quoted(certificate.Subject)}, which {problem}";
            }
        }

        return "is outside its validity period";
    }

    private static string Utc(DateTime time) => time.ToUniversalTime().ToString("u", CultureInfo.InvariantCulture);

    // The name is unverified input that ends up in a log.
    private static string Quoted(string name) => $"'{string.Concat(name.Take(100).Select(c => char.IsControl(c) ? ' ' : c))}'";
}
